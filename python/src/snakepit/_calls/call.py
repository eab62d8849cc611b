"""One call in a worker. Lanes, gRPC and the test harness all make the same Call."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import os
import threading
import time
from dataclasses import dataclass
from functools import partial
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any, Final, Protocol, runtime_checkable

from snakepit import _values, errors
from snakepit._api import hostmetadata, jobs
from snakepit._api.context import Context, Input, leave, running, under_way
from snakepit._api.watchedcontext import WatchedContext
from snakepit._calls import failures, stacks, wire
from snakepit._calls.cachedrun import CachedRun
from snakepit._calls.cachekey import CacheKeys, arguments_digest
from snakepit._calls.interrupt import NO_TOOL, cancel_task
from snakepit._calls.threads import Threads
from snakepit._tools import check
from snakepit._tools.results.result import DEFAULT_KNOBS, Knobs, Result
from snakepit._tools.toolloop import call_in_loop
from snakepit._values import figures
from snakepit._values.codec import MSGPACK, TABLES

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from contextlib import AbstractContextManager
    from pathlib import Path

    from snakepit._api.children import Children
    from snakepit._calls.interrupt import Token
    from snakepit._calls.request import Request
    from snakepit._calls.scratch import Scratch
    from snakepit._sessions.departures import Departures
    from snakepit._sessions.memory.stay import Stay
    from snakepit._sessions.state import State
    from snakepit._tools.toolbox import Tool
    from snakepit.v1 import error_pb2

FRAME_COST: Final = 64
"""The credit that a frame costs in addition to its payload, in bytes."""
IN_CHILD: Final = "a forked child of a worker can't reach the host: do it in the tool"
_CHUNK_OVERHEAD: Final = 16
"""The most bytes that are counted for a gathered chunk, and that the finished list lacks."""
_TELL_TIMEOUT: Final = 2.0
_POLL: Final = 0.002
_threads_lock: Final = threading.Lock()
_children_lock: Final = threading.Lock()
_scratch_lock: Final = threading.Lock()


class _Forks:
    """Counts the forks that have led to this process, which spares each chunk a getpid."""

    count = 0

    @classmethod
    def note(cls) -> None:
        cls.count += 1


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_Forks.note)


@dataclass(slots=True)
class Encoded:
    """A result or a chunk that is encoded already."""

    data: _values.Parts


class Returned(Encoded):
    """What a tool has returned, encoded while the call's resources were open."""

    __slots__ = ()


class MainThread(Protocol):
    """What a call asks of the main thread, which reads the lane while a tool waits."""

    def is_main_thread(self) -> bool:
        """Tells whether this is the main thread."""
        ...

    def wait(self, ready: Callable[[], bool]) -> None:
        """Waits until ready() is true, and checks it again after each wake."""
        ...

    def wake(self) -> None:
        """Makes wait check ready again; from any thread."""
        ...


class HostCall(Protocol):
    """A call to a host tool."""

    @property
    def done(self) -> bool:
        """Whether there is a result, or an error."""
        ...

    def result(self) -> bytes:
        """Gives the result of a call that is done.

        Raises:
            Error: what it failed with.
        """
        ...

    def abandon(self) -> None:
        """Cancels the call and ignores its result."""
        ...


class Link(Protocol):
    """The connection to a call's caller. Its methods never block; any thread may call them.

    A wait for room, for a chunk or for a host tool's answer happens in Call, and Call.notify ends
    it.
    """

    call: Call | None
    """Set before the call begins."""
    closed: bool
    """The caller is gone, so a call that hasn't begun mustn't begin."""
    takes_cause: bool = False
    """The caller is in this process, and gets the tool's exception as the cause of its error."""

    @property
    def max_payload(self) -> int:
        """The largest message that the caller takes, in bytes."""
        ...

    @property
    def tables(self) -> bool:
        """Whether host tools read data frames as tables, not as maps."""
        ...

    def writable(self) -> bool:
        """Tells whether the caller has room for a chunk."""
        ...

    def send(self, payload: bytes) -> None:
        """Sends a chunk."""
        ...

    def readable(self) -> bool:
        """Tells whether take returns at once: there is a chunk, or the caller sends no more."""
        ...

    def take(self) -> bytes | None:
        """Takes the caller's next chunk; None when the caller sends no more.

        Call it when readable.
        """
        ...

    def progress(self, done: float, total: float, message: str) -> None:
        """Tells the caller how far the call has come."""
        ...

    def end(self, payload: bytes, error: errors.Error | None) -> None:
        """Ends the call. No other method is called after this."""
        ...

    def ask(self, tool: str, payload: bytes, deadline: float | None) -> HostCall:
        """Opens a call to a host tool, which reports by call.notify().

        Raises:
            Error: there is no host, or it takes no calls.
        """
        ...


@runtime_checkable
class Lending(Protocol):
    """A Link that may share memory with the caller."""

    def lend(self, parts: Sequence[bytes | memoryview]) -> bool:
        """Copies a result into shared memory. If it returns False, end must carry the result."""
        ...


class Keeping(Protocol):
    """The Link of a call that outlives its lane."""

    def has_begun(self) -> bool:
        """Tells whether the call has begun. After its lane's end the answer never changes."""
        ...

    def has_host(self) -> bool:
        """Tells whether the call has a lane; Call.notify says when it has one again."""
        ...


class Call:
    """A call, its tool and the link to its caller. The tool's Context uses it as its Port."""

    find_stay: Callable[[Call], Stay]
    """Gives the memory of a call's session; the dispatcher sets it."""
    stays: Mapping[str, Stay]
    """The dicts that the worker has now; the dispatcher sets it."""
    departures: Departures
    """The sessions that are leaving the worker, or have left it; the dispatcher sets it."""
    last_stay: Stay | None = None
    """The empty memory of a close hook whose worker doesn't have the session's."""
    has_asked_for_memory = False
    """It counts among the askers of its session's dict, and its end says so."""
    end_asker: Callable[[Call, bytes], None]
    """Sends the result of such a call; the dispatcher sets it when the call asks."""
    checkpoint = b""
    """The encoded checkpoint that goes with its end."""
    host_time = 0.0
    """The seconds that its calls of host tools took."""
    live_state: State | None = None
    """The session's state, once the tool holds a value that it can change in place."""
    _under_way: Context | None = None

    def __init__(
        self,
        request: Request,
        tool: Tool,
        link: Link,
        *,
        strict: bool,
        knobs: Knobs = DEFAULT_KNOBS,
    ) -> None:
        """Makes a call that hasn't begun.

        Args:
            request: what the caller asks for.
            tool: what to run.
            link: the connection to the caller.
            strict: results that can't be encoded are errors.
            knobs: the pool's other knobs for results.
        """
        self.request = request
        self.tool = tool
        self.link = link
        self.strict = strict
        self.knobs = knobs
        self.reason: str | None = None
        """Why the call is being stopped; None while it may run."""
        self.started = 0.0
        """When the tool began, on the monotonic clock; 0 before."""
        self.deadline = request.deadline
        """The caller's deadline. begin replaces it if the tool's own timeout ends sooner."""
        self.ended = False
        self.token: Token | None = None
        self.interrupt: Callable[[str], None] | None = None
        """Interrupts the tool; None before it runs, or when its ``cancel`` isn't interrupt."""
        self.main_thread: MainThread | None = None
        self.keeping: Keeping | None = None
        self.task: asyncio.Task[Any] | None = None
        """Runs an ``async def`` tool."""
        self.thread = 0
        """The thread of the tool, or of its task; 0 before it runs."""
        self.stack: Sequence[error_pb2.StackFrame] = ()
        """Where the tool was at its deadline."""
        self.cached: CachedRun | None = None
        """Set by prepare, if the tool has a cache."""
        self.host_tools: set[str] = set()
        """The host tools that the run of a cached tool has called."""
        self.sent_figures: list[Any] = []
        """They stay open until the call's end, since a stream may go on drawing into them."""
        self._sends_plain = request.codec in (MSGPACK, TABLES)
        self._forks = _Forks.count
        self._host_calls: set[HostCall] = set()
        self._watchers: list[Callable[[], None]] = []
        self._children: Children | None = None
        self._scratch: Scratch | None = None
        self._threads: Threads | None = None
        self._thread_failure: BaseException | None = None
        self._gathered = 0
        self._chunks_in = 0

    # For other threads.

    def stop(self, reason: str) -> None:
        """Asks the tool to stop; from any thread. Later calls do nothing."""
        if self.reason is not None or self.ended:
            return
        if reason == "deadline":
            self.stack = stacks.of_tool(self.thread, self.task)
        self.reason = reason
        interrupt = self.interrupt
        if interrupt is not None:
            interrupt(reason)
        self.notify()
        if self._children is not None:
            self._children.end()

    def outlives_lane(self) -> bool:
        """Tells whether the call goes on, now that its lane has ended."""
        return self.keeping is not None and self.keeping.has_begun()

    def notify(self) -> None:
        """Wakes the waiting tool after a change: room, a chunk, an answer or a stop."""
        for watcher in tuple(self._watchers):
            watcher()

    def in_child(self) -> bool:
        """Tells whether this is a forked child. It can't use its parent's connections and locks."""
        return _Forks.count != self._forks

    def _refuse_in_child(self) -> None:
        if _Forks.count != self._forks:
            raise RuntimeError(IN_CHILD)

    def time_left(self, now: float) -> float | None:
        """Gives an upper bound of the seconds to the deadline; None without a deadline."""
        left = None if self.deadline is None else self.deadline - now
        timeout = self.tool.timeout
        if timeout is None or self.started:
            return left
        return timeout if left is None else min(left, timeout)

    # For the thread that runs the tool.

    def begin(self) -> None:
        """Starts the tool's time."""
        now = time.monotonic()
        timeout = self.tool.timeout
        if timeout is not None and (self.deadline is None or now + timeout < self.deadline):
            self.deadline = now + timeout
        self.started = now  # this comes last: time_left takes it to mean that deadline is final

    def prepare(self) -> tuple[list[Any], dict[str, Any]]:
        """Makes this the running call of the current context variables, and gives its arguments.

        The hints' own code runs as a part of the call, so it can use ``current()``.

        Raises:
            InvalidArgumentsError: they don't fit the tool.
        """
        request, signature = self.request, self.tool.signature
        context = self._context()
        running.set(context)
        if not self.tool.batch:  # a batch runs with a context of its own
            self._under_way = context
            under_way.add(context)
        payload = request.payload
        request.payload = b""  # it may be large, and the call lives until a garbage collection
        positional, named = signature.read(request.codec, payload, self.tool.views)
        if self.tool.cache is not None and isinstance(context, WatchedContext):
            arguments = arguments_digest(request, payload, signature, positional, named)
            keys = CacheKeys(request, arguments, strict=self.strict, knobs=self.knobs)
            self.cached = CachedRun(self.tool.cache, keys, context)
            if signature.context:  # such a tool has results for each session, read or not
                context.watched_reads.add("session")
        if signature.input:
            named[signature.input] = Input[Any](self)
        if signature.context:
            named[signature.context] = context
        return positional, named

    def _context(self) -> Context:
        r = self.request
        kind = Context if self.tool.cache is None else WatchedContext
        return kind(
            self,
            tool=self.tool.name,
            call_id=r.id,
            session=r.session,
            epoch=r.epoch,
            home=not r.away,
            deadline=self.deadline,
            metadata=r.metadata,
            identity=r.identity,
        )

    def interrupt_by(self, token: Token) -> None:
        """Lets stop interrupt the tool through the token of its thread, if the tool allows it."""
        self.token, self.thread = token, token.thread
        if self.tool.cancel == "interrupt":
            self.interrupt = token.request
            if self.reason is not None:
                token.request(self.reason)

    def interrupt_task(self, task: asyncio.Task[Any], thread: int) -> None:
        """Lets stop cancel the task of an ``async def`` tool, if the tool allows it."""
        self.task, self.thread = task, thread
        if self.tool.cancel == "interrupt":
            self.interrupt = lambda _reason: call_in_loop(
                task.get_loop(), partial(cancel_task, task)
            )

    def deliver(self, chunk: object, gathered: list[bytes] | None) -> None:
        """Sends one chunk, and waits while the caller has no room for it."""
        self._refuse_in_child()
        with self.token or NO_TOOL:
            data = self._encode_chunk(chunk, gathered)
            if data is None:
                return
            if self.reason is not None or not self.link.writable():
                self.wait(self.link.writable)
            self.link.send(data)

    async def deliver_async(self, chunk: object, gathered: list[bytes] | None) -> None:
        """Does what deliver does, on an event loop."""
        self._refuse_in_child()
        data = self._encode_chunk(chunk, gathered)
        if data is None:
            return
        if self.reason is not None or not self.link.writable():
            await self._wait_async(self.link.writable)
        self.link.send(data)

    def encode(self, value: object) -> _values.Parts:
        """Encodes a result in the form that the caller and the knobs ask for."""
        return self._encode(value, self.tool.signature.result)

    def _encode(self, value: object, result: Result) -> _values.Parts:
        request = self.request
        return result.encode(
            value,
            request.codec,
            self.knobs,
            strict=self.strict,
            declared=request.declared,
            pictures=request.pictures,
            sent_figures=None if self.ended else self.sent_figures,
        )

    def _encode_chunk(self, chunk: object, gathered: list[bytes] | None) -> bytes | None:
        hint, data = self.tool.signature.result.of_chunks, None
        if self._sends_plain and type(chunk) in hint.plain_types:
            data = _values.encode_plain(chunk)
        if data is None:
            parts = chunk.data if type(chunk) is Encoded else self._encode(chunk, hint)
            data = _values.joined(parts)
        if gathered is not None:
            gathered.append(data)
            self._gathered += len(data) + 8
            if self._gathered > self.link.max_payload:
                raise _too_large("the list of chunks", self._gathered, self.link.max_payload)
            self.check_gathered(self._gathered, len(gathered))
        if self.request.stream:
            self._check_size(data)
            return data
        self.raise_if_stopped()
        return None

    def check_gathered(self, size: int, chunks: int) -> None:
        """Ends a job's generator as soon as the list of its chunks is certain to be too large."""
        if size > jobs.MAX_RESULT:
            self._check_job_result(size - _CHUNK_OVERHEAD * chunks)

    def check_result(self, data: bytes) -> None:
        """Refuses a result that is too large, as the call's end would."""
        self._check_job_result(len(data))
        self._check_size(data)

    def _check_job_result(self, size: int) -> None:
        """Refuses what the host wouldn't store, before the host has to read it."""
        if size > jobs.MAX_RESULT and self.request.id.startswith(hostmetadata.ATTEMPT):
            most = jobs.MAX_RESULT
            text = f"a result of {size} bytes or more is too large to keep; at most {most} are"
            hint = "let the tool write its result to a file or a bucket"
            raise errors.PayloadTooLargeError(text, hint=hint)

    def _check_size(self, data: bytes) -> None:
        if len(data) > self.link.max_payload:
            raise _too_large("a message", len(data), self.link.max_payload)

    def ends_slowly(self) -> bool:
        """Tells whether end has a folder to remove or threads to wait for."""
        return self._scratch is not None or self.has_threads()

    def has_threads(self) -> bool:
        """Tells whether a thread of ``ctx.thread`` is running."""
        return self._threads is not None and self._threads.are_running()

    def end_threads(self) -> None:
        """Ends the threads after the tool's end. One of them may still fail the call."""
        if self._threads is not None:
            self._threads.end(stopped=self.reason is not None)

    def settle(
        self, value: Any, failure: BaseException | None
    ) -> tuple[bytes, BaseException | None]:
        """Gives the encoded result, or the failure. After this, stop does nothing."""
        payload = b""
        if failure is None:
            try:
                payload = self._encode_result(value)
            except Exception as e:  # noqa: BLE001  the result's own methods may raise
                payload, failure = b"", self.described(e)
        self.ended = True
        if self.sent_figures:
            figures.close(self.sent_figures)
        if self._under_way is not None:
            leave(self._under_way)
            self._under_way = None
        return payload, failure

    def end(self, value: Any, failure: BaseException | None) -> None:
        """Sends the tool's result or its failure to the caller."""
        self.end_threads()
        payload, failure = self.settle(value, self._thread_failure or failure)
        is_late = self.reason == "deadline" and self.deadline == self.request.deadline
        if is_late and failure is None and self.tool.cancel == "cooperative":
            _log_late_result(self.tool.name)
        for asked in tuple(self._host_calls):  # opened by threads that outlive the tool
            asked.abandon()
        if self._scratch is not None:  # before the end is sent: the caller finds it gone
            self._remove_scratch(self._scratch)
        if failure is not None:
            self.link.end(payload, self._error(failure))
        elif self.has_asked_for_memory:
            self.end_asker(self, payload)
        else:
            self.link.end(payload, None)
        if self._children is not None:
            self._children.end()

    def _remove_scratch(self, scratch: Scratch) -> None:
        if self._children is not None:  # they may be writing there
            self._children.end()
        scratch.remove()

    def _encode_result(self, value: object) -> bytes:
        """Gives the payload of the end. That's empty for a large buffer that the link has lent."""
        parts = value.data if isinstance(value, Encoded) else self.encode(value)
        if isinstance(parts, bytes):
            self._check_job_result(len(parts))
        else:
            self._check_job_result(sum(memoryview(part).nbytes for part in parts))
        if not isinstance(parts, bytes) and isinstance(self.link, Lending):
            is_lent = self.link.lend(parts)
            if is_lent:
                return b""
        payload = _values.joined(parts)
        self._check_size(payload)
        return payload

    def described(self, failure: BaseException) -> BaseException:
        """Gives a failure that ends the call in the same way, but leads to no frame."""
        if type(failure) is failures.Described:
            return failure
        failures.clear_own_frames(failure)
        if self.reason is not None or issubclass(type(failure), errors.Cancelled):
            return errors.Cancelled(self.reason or "cancelled")
        error = wire.as_error(failure, tool=self.tool.name, call=self.request.id)
        return failures.Described(error, with_cause=self.link.takes_cause)

    def _error(self, failure: BaseException) -> errors.Error:
        is_stopped = self.reason is not None and failure is not self._thread_failure
        found = None if is_stopped else self.described(failure)
        if not isinstance(found, failures.Described):
            reason = self.reason or "cancelled"
            timeout = None if self.deadline == self.request.deadline else self.tool.timeout
            ran = self.started > 0
            return stopped(reason, self.tool.name, self.request.id, ran=ran, timeout=timeout)
        error = found.error
        error.ran = self.started > 0
        if not self.started:
            error.may_have_run = False  # the tool never began
            if isinstance(error, errors.InvalidArgumentsError):
                vars(error)[wire.NOT_BEGUN] = True
        return error

    # Port: what the tool's Context asks for.

    def report(self, done: float, total: float, message: str) -> None:
        """Tells the caller how far the call has come."""
        self._refuse_in_child()
        if self.ended or self.reason is not None:
            return
        with self.mask_interrupt():
            self.link.progress(done, total, message)

    def ask(self, tool: str, arguments: Mapping[str, object]) -> Any:
        """Calls a host tool and waits in this thread."""
        self._refuse_in_child()
        began = time.monotonic()
        with self.mask_interrupt():
            if not self._may_ask():
                self.wait(self._may_ask)
            answer = self.await_answer(self._open(tool, arguments))
        self.host_time += time.monotonic() - began
        return answer

    def await_answer(self, asked: HostCall) -> Any:
        """Waits for a host tool, which the fast path may have called. The interrupt is masked."""
        self._host_calls.add(asked)
        try:
            self.wait(lambda: asked.done)
        finally:
            self._close(asked)
        return _values.decode(asked.result())

    def relay(self, tool: str, payload: bytes, end: float | None) -> bytes:
        """Calls a host tool with arguments that another process has encoded, and waits until end.

        Raises:
            Error: what it failed with.
        """
        self.wait(self._may_ask)
        asked = self.link.ask(tool, payload, end or self.deadline)
        self._host_calls.add(asked)
        try:
            if end is None:
                self.wait(lambda: asked.done)
            else:
                self.wait_for(lambda: asked.done, max(end - time.monotonic(), 0))
            self.raise_if_stopped()
            if not asked.done:
                raise errors.DeadlineError("the host tool hasn't answered in time")
            return asked.result()
        finally:
            self._close(asked)

    def tell(self, tool: str, arguments: Mapping[str, object]) -> bool:
        """Calls a host tool that answers at once, and reports whether that has succeeded.

        It waits even on an event loop, so that messages arrive in order and before the result.
        """
        if self.in_child() or self.ended or self.reason is not None or not self._may_ask():
            return False
        payload = _values.encode_arguments(arguments)
        with self.mask_interrupt(), contextlib.suppress(errors.Error):
            asked = self.link.ask(tool, payload, time.monotonic() + _TELL_TIMEOUT)
            self._host_calls.add(asked)
            self._block(lambda: asked.done or self.reason is not None)
            is_answered = asked.done
            self._close(asked)
            return is_answered and bool(asked.result())
        return False

    async def ask_async(self, tool: str, arguments: Mapping[str, object]) -> Any:
        """Calls a host tool, on an event loop."""
        self._refuse_in_child()
        if not self._may_ask():
            await self._wait_async(self._may_ask)
        asked = self._open(tool, arguments)
        try:
            await self._wait_async(lambda: asked.done)
        finally:
            self._close(asked)
        return _values.decode(asked.result())

    def stay(self) -> Stay:
        """Gives the memory of the call's session."""
        return self.find_stay(self)

    def children(self) -> Children:
        """Gives the processes that end with the call."""
        from snakepit._api.children import Children  # noqa: PLC0415  few tools have any

        self.check_running()
        with _children_lock:  # several threads of a tool may be the first
            if self._children is None:
                self._children = Children(self)
            return self._children

    def threads(self) -> Threads:
        """Gives the threads that the tool has started."""
        self._refuse_in_child()
        with self.mask_interrupt(), _threads_lock:  # several threads of a tool may be the first
            if self._threads is None:
                self._threads = Threads(self.tool.name, self.token, self.fail)
                if self.ended:
                    self.end_threads()
            return self._threads

    def fail(self, failure: BaseException) -> bool:
        """Stops the call because its thread has raised; False if it's being stopped already."""
        if self.reason is not None or self._thread_failure is not None:
            return False
        self._thread_failure = self.described(failure)
        self.stop("cancelled")
        if self.task is not None and self.interrupt is None:  # it may wait for that thread
            call_in_loop(self.task.get_loop(), partial(cancel_task, self.task))
        return True

    def tempdir(self) -> Path:
        """Gives the folder that is removed at the call's end."""
        from snakepit._calls.scratch import Scratch  # noqa: PLC0415  few tools need it

        if self.in_child():
            made = self._scratch.made if self._scratch is not None else None
            if made is None:
                raise RuntimeError("a forked child can't make ctx.tempdir: use it before the fork")
            return made
        with self.mask_interrupt():
            with _scratch_lock:  # several threads of a tool may be the first
                if self._scratch is None:
                    self._scratch = Scratch()
            if self.ended:  # a thread has outlived the tool, and end may not have seen the folder
                self._scratch.remove()
            return self._scratch.path()

    def check_running(self) -> None:
        """Raises Cancelled if the call is being stopped, and an Error after its end."""
        self._refuse_in_child()
        self.raise_if_stopped()
        if self.ended:
            raise errors.CallCancelledError("the call has ended, and its context with it")

    def _may_ask(self) -> bool:
        return self.ended or self.keeping is None or self.keeping.has_host()

    def _open(self, tool: str, arguments: Mapping[str, object]) -> HostCall:
        if self.ended:
            raise errors.CallCancelledError("the call has ended, and its context with it")
        self.raise_if_stopped()
        payload = _values.encode_arguments(arguments, tables=self.link.tables)
        if self.tool.cache is not None:
            self.host_tools.add(tool)
        asked = self.link.ask(tool, payload, self.deadline)
        self._host_calls.add(asked)
        return asked

    def _close(self, asked: HostCall) -> None:
        self._host_calls.discard(asked)
        if not asked.done:
            asked.abandon()

    def in_loop(self) -> bool:
        """Tells whether this thread runs an event loop, which waiting would block."""
        return in_loop()

    def next_input(self) -> Any:
        """Waits for the caller's next chunk."""
        if self.in_loop():
            raise RuntimeError("for would block the event loop: use async for")
        self._refuse_in_child()
        with self.mask_interrupt():
            self.wait(self.link.readable)
            data = self.link.take()
            if data is None:
                raise StopIteration
            return self._checked_input(data)

    async def next_input_async(self) -> Any:
        """Waits for the caller's next chunk."""
        self._refuse_in_child()
        await self._wait_async(self.link.readable)
        data = self.link.take()
        if data is None:
            raise StopAsyncIteration
        return self._checked_input(data)

    def _checked_input(self, data: bytes) -> Any:
        signature = self.tool.signature
        path = f"$.{signature.input}[{self._chunks_in}]"
        self._chunks_in += 1
        try:
            value = self.request.codec.decode(data)
        except errors.InvalidArgumentsError as e:
            raise errors.InvalidArgumentsError(e.message, path=path) from None
        return check.check(value, signature.item, path, data)

    # Waiting. The tool's interrupt is masked meanwhile; stop() ends the wait through notify().

    def mask_interrupt(self) -> AbstractContextManager[object]:
        """Keeps the tool's interrupt away while the SDK works for it."""
        return self.token or NO_TOOL

    def wait_for(self, ready: Callable[[], bool], seconds: float) -> None:
        """Waits for something that notify announces, but no longer than this."""
        if ready() or not seconds:
            return
        over = threading.Event()

        def expire() -> None:
            over.set()
            self.notify()

        def is_over() -> bool:
            return ready() or over.is_set() or self.reason is not None

        timer = threading.Timer(seconds, expire)
        try:
            timer.start()
        except RuntimeError:  # the process can't have another thread
            end = time.monotonic() + seconds
            while not is_over() and time.monotonic() < end:
                time.sleep(_POLL)
            return
        self._block(is_over)
        timer.cancel()

    def wait(self, ready: Callable[[], bool]) -> None:
        """Waits for something that notify announces, or raises Cancelled."""
        if not ready() and self.reason is None:
            self._block(lambda: ready() or self.reason is not None)
        self.raise_if_stopped()

    def _block(self, ready: Callable[[], bool]) -> None:
        if self.main_thread is not None and self.main_thread.is_main_thread():
            self._watchers.append(self.main_thread.wake)
            try:
                self.main_thread.wait(ready)
            finally:
                self._watchers.remove(self.main_thread.wake)
            return
        changes: SimpleQueue[None] = SimpleQueue()  # unlike an Event, it runs no bytecode
        watcher = partial(changes.put, None)
        self._watchers.append(watcher)
        try:
            while not ready():
                changes.get()
        finally:
            self._watchers.remove(watcher)

    async def _wait_async(self, ready: Callable[[], bool]) -> None:
        if not ready() and self.reason is None:
            changed = asyncio.Event()
            loop = asyncio.get_running_loop()

            def wake() -> None:
                loop.call_soon_threadsafe(changed.set)

            self._watchers.append(wake)
            try:
                while not ready() and self.reason is None:
                    await changed.wait()
                    changed.clear()
            finally:
                self._watchers.remove(wake)
        self.raise_if_stopped()

    def raise_if_stopped(self) -> None:
        """Raises Cancelled if the call is being stopped. No interrupt follows it."""
        if self.reason is None:
            return
        # A batch's token is for all of its calls.
        if self.token is not None and self.interrupt == self.token.request:
            self.token.spend()
        raise errors.Cancelled(self.reason)


def in_loop() -> bool:
    """Tells whether this thread runs an event loop."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def stopped(
    reason: str, tool: str, call: str, *, ran: bool, timeout: float | None = None
) -> errors.Error:
    """Makes the error of a call that was stopped.

    Args:
        reason: a reason of snakepit.errors; an unknown one counts as cancelled.
        tool: the tool's name.
        call: the call's id.
        ran: the tool had begun, so the call may have run.
        timeout: the tool's own timeout, if that was the deadline.
    """
    known = reason if reason in errors.REASONS else "cancelled"
    hint = ""
    if known == "cancelled":
        message = "the call was cancelled"
    elif known != "deadline":
        message = "the call was stopped"
    elif timeout is not None:
        message = f"the tool ran for its own timeout of {timeout:g} s, and was stopped"
        hint = "the adapter sets it, by @tool(timeout=…); the caller's deadline can't extend it"
    elif ran:
        message = "the worker stopped the tool at the call's deadline"
    else:
        message = "the call's deadline passed while it waited in its worker"
    e = errors.make(known, message, hint=hint)
    e.where = errors.Where(tool=tool, call=call)
    e.may_have_run = ran
    if not ran:
        vars(e)[wire.NOT_BEGUN] = True
    return e


def _too_large(what: str, size: int, most: int) -> errors.PayloadTooLargeError:
    return errors.PayloadTooLargeError(
        f"{what} has {size} bytes, and the caller takes {most}",
        hint="yield it in chunks, or raise max_payload",
    )


@functools.cache
def _log_late_result(tool: str) -> None:
    """Only logs, since a tool may mean to give the best that it has found in the time."""
    logging.getLogger("snakepit").error(
        "%s has returned after its caller's deadline, and the caller may take a partial result "
        "for a whole one; call ctx.check() before it returns",
        tool,
    )
