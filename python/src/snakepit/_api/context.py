"""What a tool sees of its call: the context, the host's tools and the caller's chunks."""

from __future__ import annotations

import contextvars
import functools
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, Protocol, TypeVar, Unpack, cast

from snakepit import errors
from snakepit._api import hostmetadata, jobs, mcpclient
from snakepit._api.caller import Caller, caller_of
from snakepit._api.pickling import pickled_in
from snakepit._sessions.session import Session
from snakepit._sessions.state import StatePort
from snakepit._telemetry import log, tracing

if TYPE_CHECKING:
    import logging
    import subprocess
    import threading
    from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Mapping
    from pathlib import Path

    from snakepit._api.children import Children

T_co = TypeVar("T_co", covariant=True)
P = ParamSpec("P")


class ToolThreads(Protocol):
    """The threads of a call."""

    def start(self, work: Callable[[], object], name: str) -> threading.Thread:
        """Starts a thread that ends with the call."""
        ...


class Port(StatePort, Protocol):
    """What a Context asks of its call."""

    @property
    def reason(self) -> str | None:
        """Why the call is being stopped; None while it may run."""
        ...

    def raise_if_stopped(self) -> None:
        """Raises Cancelled if the call is being stopped."""
        ...

    def report(self, done: float, total: float, message: str) -> None:
        """Reports progress to the caller."""
        ...

    def children(self) -> Children:
        """Gives the processes that end with the call.

        Raises:
            Cancelled: the call is being stopped.
        """
        ...

    def threads(self) -> ToolThreads:
        """Gives the call's threads."""
        ...

    def tempdir(self) -> Path:
        """Gives the folder that is removed at the call's end."""
        ...

    def next_input(self) -> Any:
        """Waits for the caller's next chunk.

        Raises:
            StopIteration: there are no more.
        """
        ...

    def next_input_async(self) -> Awaitable[Any]:
        """Waits for the caller's next chunk.

        Raises:
            StopAsyncIteration: there are no more.
        """
        ...


@pickled_in("snakepit._context")
@dataclass(frozen=True, slots=True)
class HostTool:
    """A tool of the host, which workers can call."""

    name: str
    description: str
    input_schema: str
    """JSON Schema of its arguments; empty when unknown."""


class Host:
    """The host's tools as methods: ``ctx.host.validate(order=…)``.

    In a ``def`` tool such a call waits and returns the result. In an ``async def`` tool, await it.
    Use ``ctx.call`` and ``ctx.acall`` for tools whose names aren't Python identifiers.
    """

    __slots__ = ("_port",)

    def __init__(self, port: Port) -> None:
        self._port = port

    def tools(self) -> Any:
        """Gives a dict from name to HostTool; in an ``async def`` tool, await it."""
        if self._port.in_loop():
            return self._tools_async()
        return _tools(self._port.ask("snakepit.tools", {}))

    async def _tools_async(self) -> dict[str, HostTool]:
        return _tools(await self._port.ask_async("snakepit.tools", {}))

    def __getattr__(self, name: str) -> Callable[..., Any]:
        if name.startswith("__"):
            raise AttributeError(name)
        port = self._port

        def call(**arguments: object) -> Any:
            if port.in_loop():
                return port.ask_async(name, arguments)
            return port.ask(name, arguments)

        call.__name__ = name
        return call


def _tools(listed: list[dict[str, str]]) -> dict[str, HostTool]:
    return {
        t["name"]: HostTool(t["name"], t.get("description", ""), t.get("input_schema", ""))
        for t in listed
    }


class Context:
    """The call that a tool runs for.

    A tool gets it in the parameter whose type hint is this class. Functions that the tool calls get
    it by ``current()``. It's valid until the tool has ended.

    In a forked child, host tools, progress, chunks and the first use of ``tempdir`` raise
    RuntimeError. Don't fork in an ``async def`` tool: the child would share the event loop.
    """

    _mcp_client: mcpclient.McpClient | None = None

    def __init__(
        self,
        port: Port,
        *,
        tool: str,
        call_id: str = "",
        session: str = "",
        epoch: int = 0,
        home: bool = True,
        deadline: float | None = None,
        metadata: Mapping[str, str] | None = None,
        identity: str = "",
    ) -> None:
        """Made by the SDK."""
        self._port = port
        self._identity = identity
        self._session_id = session  # for log lines, which a cache doesn't count as a read
        self.tool = tool
        """The tool's name."""
        self.call_id = call_id
        """The call's id; may be empty. It's a request's key also with `Prefer: respond-async`."""
        self.session = Session(port, session, home=home, epoch=epoch) if session else None
        """The caller's session; None when the call belongs to none."""
        self.deadline = deadline
        """When the call's time is over, on ``time.monotonic()``'s clock; None: never."""
        if metadata and mcpclient.KEY in metadata:
            metadata = dict(metadata)
            call = cast("mcpclient.Telling", port)  # only a batch's port isn't, without metadata
            address = metadata.pop(mcpclient.KEY)
            self._mcp_client = mcpclient.McpClient(call, address) if address else None
        self.job_id = ""
        """The id of the stored job that this call runs, as its caller knows it; may be empty."""
        if metadata and not hostmetadata.KEYS.isdisjoint(metadata):
            if call_id.startswith(hostmetadata.ATTEMPT):
                self.job_id = metadata.get(hostmetadata.JOB, "")
                self.call_id = metadata.get(hostmetadata.CALL, call_id)
            metadata = {k: v for k, v in metadata.items() if k not in hostmetadata.KEYS}
        self.metadata: Mapping[str, str] = metadata if metadata is not None else {}
        """Strings from the caller, such as a trace context."""
        self.host = Host(port)
        """The host's tools as methods."""

    # Unlike a property, a cached one lets older code keep an attribute of its own under the name.
    @functools.cached_property
    def caller(self) -> Caller:
        """Who has made the call.

        Raises:
            UnimplementedError: the call has come through a host that doesn't tell.
            RuntimeError: the run is a batch; use ``callers``.
        """
        return caller_of(self._identity)

    @functools.cached_property
    def callers(self) -> list[Caller]:
        """Who has made each call of a batch. A plain call has one item."""
        return [self.caller]

    @property
    def fencing_token(self) -> int:
        """The session's epoch, which grows with each new home; 0 without a session.

        Storage that refuses a token lower than the highest it has seen is safe from a worker whose
        session has moved.
        """
        return self.session.epoch if self.session is not None else 0

    @property
    def remaining(self) -> float | None:
        """The seconds left until the deadline, at least 0; None when there is none."""
        return None if self.deadline is None else max(0.0, self.deadline - time.monotonic())

    @property
    def cancelled(self) -> bool:
        """Whether the tool should stop: its caller gave up, or its deadline has passed."""
        return self._port.reason is not None

    @property
    def active(self) -> list[bool]:
        """For each call of a batch, whether its caller still waits. A plain call has one item."""
        return [not self.cancelled]

    @property
    def tempdir(self) -> Path:
        """An empty folder of this call's own, made at the first use and removed at the call's end.

        It lies in the worker's ``TMPDIR``, and the host removes it if the worker is killed. A
        stream keeps it until its last chunk, and the calls of a batch share one.

        ``os.chdir`` into it also affects the worker's other running calls, so prefer full paths or
        ``cwd=ctx.tempdir``. The worker goes back to its earlier folder when the call ends.

        Raises:
            CallCancelledError: the call has ended.
            OSError: the folder can't be made.
        """
        return self._port.tempdir()

    def check(self) -> None:
        """Raises Cancelled if the tool should stop.

        Raises:
            Cancelled: the caller gave up, or the deadline has passed.
        """
        self._port.raise_if_stopped()

    def progress(self, done: float, total: float | None = 0.0, message: str = "") -> None:
        """Reports progress to the caller. It never waits, and reports may be skipped.

        Args:
            done: how much is done, in the tool's own unit.
            total: how much there is; 0 or None when that isn't known.
            message: a few words, at most 256 bytes.
        """
        self._port.report(float(done), float(total or 0), message)

    def call(self, tool: str, /, **arguments: object) -> Any:
        """Calls a host tool and waits for its result, at most until this call's deadline.

        Args:
            tool: its name.
            arguments: its arguments.

        Raises:
            Error: what it failed with.
            RuntimeError: it would block this thread's event loop; use ``await ctx.acall(…)``.
        """
        if self._port.in_loop():
            raise RuntimeError("ctx.call would block the event loop: use await ctx.acall(…)")
        return self._port.ask(tool, arguments)

    async def acall(self, tool: str, /, **arguments: object) -> Any:
        """Calls a host tool from an ``async def`` tool.

        Args:
            tool: its name.
            arguments: its arguments.

        Raises:
            Error: what it failed with.
        """
        return await self._port.ask_async(tool, arguments)

    def submit(
        self,
        tool: str,
        arguments: Mapping[str, object] | None = None,
        /,
        **options: Unpack[jobs.JobOptions],
    ) -> str:
        """Stores a job for this call's caller, and returns when it's on the host's disk.

        The job has this call's session and pool, unless the options name others. It stays if this
        tool fails afterwards. An id counts within this call's session: callers know ``nudge`` of
        the session ``ann`` as ``ann/nudge``, and that session's tools can use either form, also in
        ``needs``.

        Args:
            tool: the job's tool.
            arguments: its arguments.
            options: those of [JobOptions](#snakepitclientjoboptions).

        Returns:
            The job's id, as callers know it.

        Raises:
            Error: as for ``Client.submit``; DeniedError in a worker with a sandbox.
            RuntimeError: it would block this thread's event loop; use ``await ctx.asubmit(…)``.
        """
        if self._port.in_loop():
            raise RuntimeError("ctx.submit would block the event loop: use await ctx.asubmit(…)")
        options.setdefault("session", self._session_id or None)
        return str(self._ask_jobs(jobs.submit_request(tool, arguments, options))["id"])

    async def asubmit(
        self,
        tool: str,
        arguments: Mapping[str, object] | None = None,
        /,
        **options: Unpack[jobs.JobOptions],
    ) -> str:
        """Does what submit does, from an ``async def`` tool."""
        options.setdefault("session", self._session_id or None)
        job = await self._ask_jobs_async(jobs.submit_request(tool, arguments, options))
        return str(job["id"])

    def submit_many(
        self,
        tool: str,
        arguments: Iterable[Mapping[str, object]],
        /,
        **options: Unpack[jobs.JobOptions],
    ) -> list[str]:
        """Does what submit does for each of many arguments, with up to 1,000 jobs in one write.

        The jobs are stored in their order. After an error, those that are stored already stay, and
        a note of the exception says how many those are.

        Args:
            tool: the tool of all the jobs.
            arguments: a dict for each job.
            options: as for submit, and for all the jobs. With ``id="part"`` their ids are
                ``part-0``, ``part-1`` and so on, so a repeat finds the jobs that are stored.

        Returns:
            The jobs' ids, as callers know them.

        Raises:
            Error: as for submit.
            RuntimeError: it would block this thread's event loop; use ``ctx.asubmit_many``.
        """
        if self._port.in_loop():
            text = "ctx.submit_many would block the event loop: use await ctx.asubmit_many(…)"
            raise RuntimeError(text)
        options.setdefault("session", self._session_id or None)
        many = jobs.ManyJobs(tool, arguments, options)
        with many.counting():
            while request := many.next_request():
                many.note(self._ask_jobs(request))
        return many.ids

    async def asubmit_many(
        self,
        tool: str,
        arguments: Iterable[Mapping[str, object]],
        /,
        **options: Unpack[jobs.JobOptions],
    ) -> list[str]:
        """Does what submit_many does, from an ``async def`` tool."""
        options.setdefault("session", self._session_id or None)
        many = jobs.ManyJobs(tool, arguments, options)
        with many.counting():
            while request := many.next_request():
                many.note(await self._ask_jobs_async(request))
        return many.ids

    def cancel_job(self, job_id: str) -> bool:
        """Cancels a job that a tool of this session has submitted. An ended job stays as it is.

        Returns:
            False if no job has the id.

        Raises:
            RuntimeError: it would block this thread's event loop; use ``await ctx.acancel_job(…)``.
        """
        if self._port.in_loop():
            text = "ctx.cancel_job would block the event loop: use await ctx.acancel_job(…)"
            raise RuntimeError(text)
        try:
            self._ask_jobs({"op": "cancel", "id": jobs.checked_id(job_id)})
        except errors.NotFoundError:
            return False
        return True

    async def acancel_job(self, job_id: str) -> bool:
        """Does what cancel_job does, from an ``async def`` tool."""
        try:
            await self._ask_jobs_async({"op": "cancel", "id": jobs.checked_id(job_id)})
        except errors.NotFoundError:
            return False
        return True

    def needed(self) -> Iterator[jobs.NeededJob]:
        """Gives the jobs that this job ``needs``, with their results, in the order of submission.

        Raises:
            RuntimeError: it would block this thread's event loop; use ``ctx.aneeded()``.
        """
        if self._port.in_loop():
            raise RuntimeError("ctx.needed would block the event loop: use async for ctx.aneeded()")
        request = {"op": "needed", "id": "", "after": ""}
        while request:
            some, request = jobs.read_needed(self._ask_jobs(request), request)
            yield from some

    async def aneeded(self) -> AsyncIterator[jobs.NeededJob]:
        """Does what needed does, for ``async for``."""
        request = {"op": "needed", "id": "", "after": ""}
        while request:
            some, request = jobs.read_needed(await self._ask_jobs_async(request), request)
            for job in some:
                yield job

    def _ask_jobs(self, request: dict[str, Any]) -> Any:
        request = jobs.from_tool(request, self._session_id, self._identity)
        with jobs.unless_host_lost():
            return self._port.ask(jobs.TOOL, request)
        return self._port.ask(jobs.TOOL, request)

    async def _ask_jobs_async(self, request: dict[str, Any]) -> Any:
        request = jobs.from_tool(request, self._session_id, self._identity)
        with jobs.unless_host_lost():
            return await self._port.ask_async(jobs.TOOL, request)
        return await self._port.ask_async(jobs.TOOL, request)

    def run(self, *args: Any, **options: Any) -> subprocess.CompletedProcess[Any]:
        """Runs a program as ``subprocess.run`` does, and ends it with the call.

        When the call is cancelled or its deadline passes, the program and all that it has started
        get SIGTERM, and SIGKILL 0.2 seconds later. ``snakepit.subprocess`` has more.

        The program leads a process group of its own, so ``preexec_fn=os.setsid`` fails. Once the
        call is cancelled, no program starts; to run one while cleaning up, use Python's own
        ``subprocess``.

        Args:
            args: the program and its arguments, as for ``subprocess.run``.
            options: the other parameters of ``subprocess.run``.

        Raises:
            Cancelled: the call was stopped.
            CalledProcessError: the program has failed, with ``check=True``.
            TimeoutExpired: it took longer than ``timeout``.
            RuntimeError: it would block this thread's event loop; use ``await ctx.arun(…)``.
        """
        from snakepit._api.run import run  # noqa: PLC0415  few tools need it

        if self._port.in_loop():
            raise RuntimeError("ctx.run would block the event loop: use await ctx.arun(…)")
        return run(self._port.children(), *args, **options)

    async def arun(self, *args: Any, **options: Any) -> subprocess.CompletedProcess[Any]:
        """Does what run does, from an ``async def`` tool. A cancel of the task ends the program."""
        from snakepit._api.run import arun  # noqa: PLC0415  as above

        return await arun(self._port.children(), *args, **options)

    def thread(
        self, function: Callable[P, object], /, *args: P.args, **kwargs: P.kwargs
    ) -> threading.Thread:
        """Runs a function in a new thread that ends with the call, and returns that thread.

        When the tool has ended, by a cancel or otherwise, Cancelled is raised in the thread. Join
        the thread if its work must be complete. An exception in the thread interrupts the tool, and
        the call fails with that exception.

        After a return the thread has 0.2 seconds to finish. While it computes in native code, the
        call keeps its slot. With several slots, its exception doesn't end the tool's wait on a
        ``SimpleQueue`` or a bare lock. For transformers, write
        ``ctx.thread(model.generate, **inputs, streamer=streamer)`` and ``yield from streamer``.

        A thread that the tool starts in another way runs on after a cancel.

        Args:
            function: what to run, such as ``model.generate``.
            args: its positional arguments.
            kwargs: its named arguments.

        Raises:
            Cancelled: the call is being stopped.
            CallCancelledError: the call has ended.
        """
        self.check()
        name = getattr(function, "__name__", type(function).__name__)
        return self._port.threads().start(functools.partial(function, *args, **kwargs), name)

    @property
    def logger(self) -> logging.LoggerAdapter[logging.Logger]:
        """Logs with the call's id, tool and session. An MCP client gets its call's lines.

        The knob ``log_level`` sets the root logger's level, but warnings always pass. With
        ``debug``, installed packages stay at ``info``; set their level yourself, or use ``trace``.

        If the adapter configures logging itself, its own levels and formats apply.
        """
        return log.for_call(
            self.tool, self.call_id, self._session_id, self._mcp_client, self.job_id
        )


class Input(Generic[T_co]):
    """The caller's chunks, one after the other: ``for`` in a ``def`` tool, else ``async for``.

    A tool with a parameter of this type takes a stream. The loop ends when the caller sends no
    more. It raises Cancelled when the call is stopped, and InvalidArgumentsError for a chunk that
    doesn't fit ``T``.
    """

    __slots__ = ("_port",)

    def __init__(self, port: Port) -> None:
        """Made by the SDK."""
        self._port = port

    def __iter__(self) -> Iterator[T_co]:
        return self

    def __next__(self) -> T_co:
        item: T_co = self._port.next_input()
        return item

    def __aiter__(self) -> AsyncIterator[T_co]:
        return self

    async def __anext__(self) -> T_co:
        item: T_co = await self._port.next_input_async()
        return item


class LazyContext(Protocol):
    """A call whose context is made when it's first asked for."""

    def context(self) -> Context:
        """Gives the context."""
        ...


running: contextvars.ContextVar[Context | LazyContext | None] = contextvars.ContextVar(
    "snakepit", default=None
)
under_way: set[Context | LazyContext] = set()
"""The calls whose tools run in this process now, for a thread that has no context."""
after_call: Callable[[Context | LazyContext], None] | None = None
"""Is told of each call that leaves under_way."""


def leave(call: Context | LazyContext) -> None:
    """Takes a call out of under_way."""
    under_way.discard(call)
    if after_call is not None:
        after_call(call)


def current() -> Context:
    """Gives the context of the running call.

    Raises:
        RuntimeError: no tool is running here.
    """
    found = running.get()
    if found is None:
        raise RuntimeError("no tool is running here; a thread has its call if ctx.thread starts it")
    return found if isinstance(found, Context) else found.context()


def log_fields() -> dict[str, str]:
    """Names the running call and its span for a log record; empty outside of a call."""
    if running.get() is None:
        return {}
    call, span = current(), tracing.current()
    fields = {"tool": call.tool, "call": call.call_id, "session": call._session_id}  # noqa: SLF001  the SDK's own
    fields["job"] = call.job_id
    if span is not None:
        fields.update(trace_id=span.trace_id, span_id=span.span_id)
    return {key: value for key, value in fields.items() if value}
