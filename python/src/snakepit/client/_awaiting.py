"""The client for asyncio."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any, Self, Unpack

from snakepit.client import _jobs
from snakepit.client._call import END, Call
from snakepit.client._configured import Configured
from snakepit.client._jobs import AsyncJob
from snakepit.client._waiting import OnLoop

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Mapping

    from snakepit._api.jobs import JobOptions
    from snakepit.client._queries import OfferedTool


class AsyncClient(Configured):
    """Calls the tools of a running host. Tasks and event loops may share it.

    ::

        async with snakepit.AsyncClient() as client:
            total = await client.call("add", a=1, b=2)

    Its methods raise the errors of snakepit.errors. A task that is cancelled cancels its call.

    An Input also takes an async iterable. A call with input has a thread of its own, and so has
    each stream that goes by gRPC. Other calls share a few.
    """

    _waiter = OnLoop()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def call(self, tool: str, /, **arguments: object) -> Any:
        """Gives a tool's result, or the list of its chunks. An Input takes an iterable."""
        return await Call(self._settings, tool, arguments, gather=True).next()

    def stream(self, tool: str, /, **arguments: object) -> AsyncStream:
        """Gives a tool's chunks as they come. The result of a tool that returns is one chunk."""
        return AsyncStream(Call(self._settings, tool, arguments, gather=False))

    async def result(self, call_id: str) -> Any:
        """Waits for the call or the job with this id, and gives its result or its error."""
        return await self._lookup(call_id, gather=True).next()

    def result_stream(self, call_id: str) -> AsyncStream:
        """Gives the chunks of the stream that was begun with this id."""
        return AsyncStream(self._lookup(call_id, gather=False))

    async def submit(
        self,
        tool: str,
        arguments: Mapping[str, object] | None = None,
        /,
        **options: Unpack[JobOptions],
    ) -> AsyncJob:
        """Does what Client.submit does."""
        described = await _jobs.submit(self._settings, tool, arguments, options)
        return AsyncJob(self._settings, described)

    async def job(self, job_id: str) -> AsyncJob:
        """Gives the stored job with this id, or raises NotFoundError."""
        return AsyncJob(self._settings, await _jobs.find(self._settings, job_id))

    async def jobs(self, **filters: Unpack[_jobs.JobFilter]) -> AsyncIterator[AsyncJob]:
        """Does what Client.jobs does, for ``async for``."""
        pages = _jobs.Pages(self._settings, filters)
        while pages.has_more:
            for described in await pages.next():
                yield AsyncJob(self._settings, described)

    async def cancel_jobs(self, **filters: Unpack[_jobs.JobFilter]) -> int:
        """Does what Client.cancel_jobs does."""
        return await _jobs.change_all(self._settings, "cancel_all", filters)

    async def retry_jobs(self, **filters: Unpack[_jobs.JobFilter]) -> int:
        """Does what Client.retry_jobs does."""
        return await _jobs.change_all(self._settings, "retry_all", filters)

    async def tools(self) -> list[OfferedTool]:
        """Lists the tools that this client may call."""
        return await self._query().tools(self._settings.invocation.pool)

    @contextlib.asynccontextmanager
    async def session(self, session: str | None = None) -> AsyncIterator[Self]:
        """Gives a client for a session, by default a new one, and closes the session at the end.

        Later calls of that client fail, instead of opening the session anew.
        """
        client = self._in_session(session)
        has_failed = True
        try:
            yield client
            has_failed = False
        finally:
            await client._leave_session(has_failed=has_failed)  # noqa: SLF001  of this class

    async def close_session(self, session: str | None = None) -> None:
        """Ends a session, by default that of this client's calls."""
        await self._close_session(session)

    async def copy_session(self, source: str, to: str) -> None:
        """Opens the session ``to`` with the state and the memory of the session ``source``.

        The earlier calls of ``source`` end first. After an error with ``may_have_run``, the copy
        may exist. If a repeat raises ExistsError, the first attempt has made the copy.

        The copy's ``on_session_restore`` gets what ``on_session_save`` gives. Copying doesn't count
        as a use of ``source``, which expires as it would have.
        """
        await self._query().copy_session(source, to)

    async def aclose(self) -> None:
        """Ends the connections and their calls. It does nothing on a client made by ``using``."""
        self._close()


class AsyncStream:
    """The chunks of a call, which is sent at the first read. Dropping it cancels the call.

    The iteration ends only after the tool's last chunk. A stream that was cut short raises.
    """

    def __init__(self, call: Call) -> None:
        self._call = call

    def __del__(self) -> None:
        self._call.cancel()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Any:
        value = await self._call.next()
        if value is END:
            raise StopAsyncIteration
        return value

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.cancel()

    def cancel(self) -> None:
        """Stops the call, unless it has ended; from any thread. Reads then raise."""
        self._call.cancel()

    async def aclose(self) -> None:
        """Does what cancel does."""
        self.cancel()
