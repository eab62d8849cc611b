"""The client whose methods block."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any, Self, Unpack

from snakepit.client import _jobs
from snakepit.client._call import END, Call
from snakepit.client._configured import Configured
from snakepit.client._jobs import Job
from snakepit.client._waiting import Blocking, finish

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from snakepit._api.jobs import JobOptions
    from snakepit.client._queries import OfferedTool


class Client(Configured):
    """Calls the tools of a running host. Threads may share it, and it needs no event loop.

    ::

        with snakepit.Client() as client:
            total = client.call("add", a=1, b=2)

    Its methods raise the errors of snakepit.errors. An interrupt cancels the call.

    A call that a lost host never began is sent again, over a socket or in a cluster. Behind a URL
    there may be unrelated hosts, so there it raises unless it's ``idempotent``. A host that falls
    silent is given up within 35 s.
    """

    _waiter = Blocking()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def call(self, tool: str, /, **arguments: object) -> Any:
        """Gives a tool's result, or the list of its chunks. An Input takes an iterable.

        An Input is read on another thread, at the tool's pace; a binary file in blocks of 256 KiB.
        A list for an Input costs one refused request, which ``iter(items)`` saves. Over a URL, the
        token's limit on a request's size counts for the whole input.

        A ``SecretStr`` is sent as its value. A photo is turned upright, and CMYK or HSV becomes
        RGB. A returned image is an array of pixels unless ``returns`` is ``Image.Image``. A figure
        is a File. A single ``pd.Timestamp`` or
        ``pd.Timedelta`` loses its nanoseconds; send its ``to_numpy()`` to keep them.
        """
        return finish(Call(self._settings, tool, arguments, gather=True).next())

    def stream(self, tool: str, /, **arguments: object) -> Stream:
        """Gives a tool's chunks as they come. The result of a tool that returns is one chunk.

        Use it for a call that another thread must be able to cancel.
        """
        return Stream(Call(self._settings, tool, arguments, gather=False))

    def result(self, call_id: str) -> Any:
        """Waits for the call or the job with this id, and gives its result or its error."""
        return finish(self._lookup(call_id, gather=True).next())

    def result_stream(self, call_id: str) -> Stream:
        """Gives the chunks of the stream that was begun with this id."""
        return Stream(self._lookup(call_id, gather=False))

    def submit(
        self,
        tool: str,
        arguments: Mapping[str, object] | None = None,
        /,
        **options: Unpack[JobOptions],
    ) -> Job:
        """Stores a job, and returns when it's on the host's disk.

        The options of ``using`` are the job's defaults, with ``call_id`` as its id. The client's
        ``timeout`` bounds only the submission. After an error with ``may_have_run`` the job may be
        stored, so repeat its id.

        Raises:
            ConflictError: the id is that of a job with another call or repetition.
            InvalidArgumentsError: the plan is wrong, or an argument is a stream.
            PayloadTooLargeError: the arguments have more than 16 MiB.
        """
        return Job(self._settings, finish(_jobs.submit(self._settings, tool, arguments, options)))

    def job(self, job_id: str) -> Job:
        """Gives the stored job with this id, or raises NotFoundError."""
        return Job(self._settings, finish(_jobs.find(self._settings, job_id)))

    def jobs(self, **filters: Unpack[_jobs.JobFilter]) -> Iterator[Job]:
        """Lists stored jobs: running ones, queued ones by their due times, and then ended ones.

        With a ``prefix`` they come in the order of their ids. The list is read page by page, so a
        job that changes meanwhile can be missed or come twice.
        """
        pages = _jobs.Pages(self._settings, filters)
        while pages.has_more:
            for described in finish(pages.next()):
                yield Job(self._settings, described)

    def cancel_jobs(self, **filters: Unpack[_jobs.JobFilter]) -> int:
        """Cancels the unfinished jobs that fit a filter, which can't be empty, and counts them."""
        return finish(_jobs.change_all(self._settings, "cancel_all", filters))

    def retry_jobs(self, **filters: Unpack[_jobs.JobFilter]) -> int:
        """As cancel_jobs, but runs the failed jobs again, or with that state the cancelled ones."""
        return finish(_jobs.change_all(self._settings, "retry_all", filters))

    def tools(self) -> list[OfferedTool]:
        """Lists the tools that this client may call."""
        return finish(self._query().tools(self._settings.invocation.pool))

    @contextlib.contextmanager
    def session(self, session: str | None = None) -> Iterator[Self]:
        """Gives a client for a session, by default a new one, and closes the session at the end.

        Later calls of that client fail, instead of opening the session anew.
        """
        client = self._in_session(session)
        has_failed = True
        try:
            yield client
            has_failed = False
        finally:
            finish(client._leave_session(has_failed=has_failed))  # noqa: SLF001  of this class

    def close_session(self, session: str | None = None) -> None:
        """Ends a session, by default that of this client's calls."""
        finish(self._close_session(session))

    def copy_session(self, source: str, to: str) -> None:
        """Opens the session ``to`` with the state and the memory of the session ``source``.

        The earlier calls of ``source`` end first. After an error with ``may_have_run``, the copy
        may exist. If a repeat raises ExistsError, the first attempt has made the copy.

        The copy's ``on_session_restore`` gets what ``on_session_save`` gives. Copying doesn't count
        as a use of ``source``, which expires as it would have.
        """
        finish(self._query().copy_session(source, to))

    def close(self) -> None:
        """Ends the connections and their calls. It does nothing on a client made by ``using``."""
        self._close()


class Stream:
    """The chunks of a call, which is sent at the first read. Dropping it cancels the call.

    The iteration ends only after the tool's last chunk. A stream that was cut short raises.
    """

    def __init__(self, call: Call) -> None:
        self._call = call

    def __del__(self) -> None:
        self._call.cancel()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Any:
        value = finish(self._call.next())
        if value is END:
            raise StopIteration
        return value

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.cancel()

    def cancel(self) -> None:
        """Stops the call, unless it has ended; from any thread. Reads then raise."""
        self._call.cancel()

    def close(self) -> None:
        """Does what cancel does."""
        self.cancel()
