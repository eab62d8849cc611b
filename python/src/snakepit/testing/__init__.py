"""Calls tools without a host, in tests.

::

    from snakepit.testing import Harness


    def test_predict() -> None:
        with Harness(Digits) as digits:
            assert digits.call("predict", pixels=[0.0] * 64) == 0

With a session, the harness keeps its state in memory and calls the adapter's hooks as a host does.
A second harness can take the session over, as another worker does after the first one's death::

    with Harness(Chat, session="ann") as first, Harness(Chat, session="ann") as second:
        first.call("say", text="hello")
        second.take_over(first)
        assert second.call("history") == ["hello"]

``session.memory`` gets a real checkpoint after each call that has asked for it, and is loaded from
that after ``sleep`` or ``kill_worker``.

Arguments and results are checked, encoded and decoded as on the way to a worker and back. A failed
call raises the error that a caller gets.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import threading
import time
from collections import deque
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal, Self

import msgspec
from typing_extensions import override

from snakepit import _adapter, _target, _values, errors
from snakepit._api import editions, hostmetadata, jobs
from snakepit._api.adapter import Adapter
from snakepit._api.caller import Caller
from snakepit._api.tool import RESERVED
from snakepit._calls import wire
from snakepit._calls.call import Call, HostCall, Link
from snakepit._calls.dispatch import Dispatcher
from snakepit._calls.hiddenerror import hidden, is_hidden
from snakepit._calls.request import Request
from snakepit._calls.runners import ThreadRunner
from snakepit._process.patches import eventloop, finalizers, pyplot
from snakepit._sessions import memorytools, ownmodules
from snakepit._sessions.state import GET, SET
from snakepit._tools import hooks
from snakepit._tools.results.result import Knobs
from snakepit._tools.toolloop import ToolLoop
from snakepit._values.codec import KEPT, forms_of
from snakepit.testing import _memoryhost
from snakepit.testing._jobarguments import check_names
from snakepit.testing._memoryhost import with_error_of_tool
from snakepit.testing._memoryjobs import JobRecord, JobStore, SubmittedJob
from snakepit.testing._memorystate import SessionRecord

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping
    from pathlib import Path
    from types import TracebackType

    from snakepit._tools.toolbox import Toolbox

__all__ = ["Harness", "Progress", "RunningCall", "SubmittedJob"]

_MAX_PAYLOAD = 256 << 20


@dataclass(frozen=True, slots=True)
class Progress:
    """One report of ``ctx.progress``."""

    tool: str
    done: float
    total: float
    message: str


class Harness:
    """Runs an adapter's tools without a host.

    ``def`` tools run on threads. A worker with one slot runs them on its main thread, where a
    cancel ends a ``sleep`` at once; here it waits for the end of the ``sleep``.
    """

    def __init__(
        self,
        adapter: object,
        *,
        adapter_args: Mapping[str, object] | None = None,
        resources: Mapping[Any, object] | None = None,
        session: str | None = None,
        caller: Caller | None = None,
        strict: bool = True,
        declared: bool = False,
        check_results: bool = True,
        result_aliases: bool = False,
        edition: int | None = None,
        session_durability: Literal["sync", "async"] = "sync",
        timeout: float = 60.0,
    ) -> None:
        """Makes the adapter and sets it up.

        Args:
            adapter: its class, an instance of it, a module with tools, or one tool; or a text
                as the knob adapter has it, such as ``module:statistics``.
            adapter_args: arguments for the class, as the host's knob of this name has them: texts
                are converted by the type hints of ``__init__``.
            resources: objects that tools and other resources get in the place of resources, each
                under the resource's type or function. That function doesn't run, and the resources
                that it needs are made only if something else asks for them.
            session: the session of the calls.
            caller: who makes the calls; None for the host's own program.
            strict: as the host's knob strict_results.
            declared: serializers that are only for JSON run too, as for HTTP and MCP.
            check_results: as the host's knob of this name.
            result_aliases: as the host's knob of this name.
            edition: as the host's knob of this name.
            session_durability: as the host's knob of this name. With async, the harness takes a
                checkpoint only when a test asks for one.
            timeout: how many seconds each call may take.

        Raises:
            DefinitionError: it has no tools, or a function that can't be a tool, or arguments that
                don't fit; or a key of resources names no resource.
        """
        if edition is not None:
            editions.edition(edition)
        if session_durability not in ("sync", "async"):
            text = f"session_durability is sync or async, not {session_durability!r}"
            raise ValueError(text)
        self._is_sync = session_durability == "sync"
        found = _target.find(adapter) if isinstance(adapter, str) else adapter
        self._new_toolbox = functools.partial(_target.toolbox_of, found, adapter_args)
        self._resources = dict(resources or {})
        self._strict = strict
        self._knobs = Knobs(aliases=result_aliases, check=check_results)
        self._workers = contextlib.ExitStack()  # closes them, the killed ones too
        self._host_tools: dict[str, Callable[..., object]] = {}
        self._job_store = JobStore(self._check_job)
        self._calls = 0
        self._closed = False
        self._declared = declared
        self.session = session
        """The session of the calls; None for calls without one. It may be changed between calls."""
        self.caller = caller
        """What tools get as ``ctx.caller``. It may be changed between calls."""
        self.home = True
        """Whether this worker is the session's home. If not, no hook is called."""
        self.epoch: int | None = None
        """The epoch that calls have; None for the session's current one, which begins at 1."""
        self._sessions: dict[str, _HeldSession] = {}
        self._last_epochs: dict[str, int] = {}  # of closed sessions
        self.timeout = timeout
        """How many seconds each call may take."""
        self.progress: list[Progress] = []
        """The tools' progress reports, oldest first."""
        self._start_worker()

    def _start_worker(self) -> None:
        self._toolbox = self._new_toolbox()
        self._toolbox.resources.substitute(self._resources)
        self._loop = ToolLoop()
        try:
            _adapter.setup(self._toolbox, self._loop)
        except BaseException:
            ownmodules.forget_adapter(self._toolbox.adapter)
            self._loop.close()
            raise
        for patch in (eventloop, finalizers, pyplot):
            patch.install()
            self._workers.callback(patch.uninstall)
        pool = ThreadRunner(self._toolbox.slots, eventloop.on_demand)
        self._dispatcher = pool.dispatcher = Dispatcher(
            self._toolbox, pool, loop=self._loop, strict=self._strict
        )
        self._dispatcher.knobs = self._knobs
        self._dispatcher.memories().read = _memoryhost.read
        self._dispatcher.memories().folder_of = self._folder_of
        self._workers.callback(_close_worker, self._dispatcher, self._toolbox, self._loop)

    @property
    def adapter(self) -> Any:
        """The adapter's instance; None for a module's tools."""
        return self._toolbox.adapter

    @property
    def tools(self) -> list[str]:
        """The names of its tools, sorted."""
        return list(self._toolbox.tools)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        raised: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()

    def close(self) -> None:
        """Stops running calls, gives them half a second to clean up, and closes the adapter."""
        if self._closed:
            return
        self._closed = True
        self._workers.close()

    def host_tool(self, name: str, function: Callable[..., object]) -> None:
        """Offers a function to tools, as ``ctx.host.NAME`` and ``ctx.call("NAME", …)``.

        Args:
            name: its name.
            function: called with the arguments, on its own thread; may be ``async def``. The tool
                gets its exception as ToolFailedError, as it gets a public error of a Go
                function; errors of snakepit.errors arrive unchanged. Raise InternalError to test
                what the tool does when a Go function fails by any other error.
        """
        self._host_tools[name] = function

    # Sessions. The default is the harness's own session.

    def state(self, session: str | None = None) -> dict[str, Any]:
        """Gives a session's state."""
        return self._held(session).record.decoded()

    def set_state(self, values: Mapping[str, Any], session: str | None = None) -> None:
        """Replaces a session's whole state."""
        self._held(session).record.replace(values)

    def open_session(self, session: str | None = None) -> None:
        """Opens a new session whose home is this worker.

        A session's first call does so by itself.
        """
        name = self._name(session)
        held = self._held(name)
        held.begun = True
        try:
            self._run_hook(hooks.OPEN, name, {})
        except BaseException:
            held.begun = False
            raise

    def restore_session(self, saved: bytes | None = None, session: str | None = None) -> None:
        """Makes this worker the new home of a session, with a new epoch.

        Args:
            saved: the result of on_session_save at the old home, if any.
            session: its name.
        """
        name = self._name(session)
        held = self._held(name)
        held.record.epoch += 1
        held.epoch, held.begun, held.has_lost_home = held.record.epoch, True, True
        state = {k: data for k, (data, _) in held.record.values.items()}
        self._wake(name)  # if this fails, the next call restores the session again
        held.has_lost_home, held.saved = False, None
        self._run_hook(hooks.RESTORE, name, {"state": state, "saved": saved})

    def save_session(self, session: str | None = None) -> bytes | None:
        """Calls on_session_save and gives its result."""
        saved: bytes | None = self._run_hook(hooks.SAVE, self._name(session), {})
        return saved

    def close_session(self, session: str | None = None, *, moved: bool = False) -> None:
        """Calls on_session_close, and drops the session with its state, memory and jobs.

        A session that sleeps is restored for that hook first, as on a host.

        Args:
            session: its name.
            moved: the session goes on at another home and keeps its state.
        """
        name = self._name(session)
        held = self._held(name)
        if held.has_lost_home and held.record.memory.stay and not moved and self._has_close_hook():
            self.restore_session(held.saved, name)
        if not held.has_lost_home:
            self._run_hook(hooks.CLOSE, name, {"moved": moved})
        self._toolbox.drop_cached(name)
        if moved:
            self.checkpoint(name)
        self._drop_memory(name)
        if not moved:
            self._last_epochs[name] = held.record.epoch
            self._sessions.pop(name, None)
            self._job_store.end_session(name)

    def take_over(
        self, other: Harness, session: str | None = None, *, planned: bool = False
    ) -> None:
        """Moves a session with its state and memory from another harness to this one.

        Later calls of the session on the other harness can't write the state: they fail with
        FencedError.

        Args:
            other: the session's old home.
            session: its name.
            planned: the session is first saved and closed at its old home. Otherwise the old home
                counts as dead, and the memory is that of the last checkpoint.
        """
        name = self._name(session)
        there = other._held(name)
        saved = other.save_session(name) if planned and not there.has_lost_home else there.saved
        record = there.record
        if planned:
            other.close_session(name, moved=True)
        there.has_lost_home = False  # its calls are fenced from now on
        self._sessions[name] = _HeldSession(record, record.epoch)
        self.restore_session(saved, name)

    # The memory of sessions.

    def memory(self, session: str | None = None) -> dict[Any, Any]:
        """Gives a session's memory itself. It wakes the session, and doesn't count as a call."""
        name = self._name(session)
        self._load_memory(name)
        return self._dispatcher.stays[name].memory

    def checkpoint(self, session: str | None = None) -> dict[str, str]:
        """Takes a checkpoint of a session's memory, as a host does between calls.

        Returns:
            Each key that can't be pickled, with the reason. The checkpoint lacks these keys.
        """
        name = self._name(session)
        record, stay = self._held(name).record, self._dispatcher.stays.get(name)
        if stay is None or stay.number != record.memory.stay:
            return {}
        return record.memory.save(stay, record.version)

    def sleep(self, session: str | None = None) -> dict[str, str]:
        """Has a session leave the worker with its hooks. Its next call unpickles and restores it.

        To test ``on_memory_migrate``, store an object of the old class and call this. Then remove
        that class, as with ``monkeypatch.delattr``, and make a call.

        Returns:
            What checkpoint returns. Unless that is empty, the session stays awake, as on a host.
        """
        name = self._name(session)
        held, left_out = self._held(name), self.checkpoint(name)
        if left_out or held.has_lost_home:
            return left_out
        if held.begun:
            held.saved = self.save_session(name)
            self.close_session(name, moved=True)
            held.has_lost_home = True
        self._drop_memory(name)
        return {}

    def kill_worker(self) -> None:
        """Replaces the worker as after its death: the adapter is made and set up anew.

        Running calls fail with worker_crashed. Each session is restored at its next call, with its
        state and the last checkpoint of its memory. The old adapter is closed with the harness.

        Unlike a real death, this leaves the globals of modules as they are, and also an instance
        that was given to Harness. The files in ``ctx.session.folder`` always stay.
        """
        self._dispatcher.stop_all("worker_crashed")
        self._dispatcher.end_all()
        for held in self._sessions.values():
            held.has_lost_home = held.begun and held.epoch == held.record.epoch
        self._start_worker()

    def _has_close_hook(self) -> bool:
        return hooks.own_method(self._toolbox.adapter, hooks.CLOSE, Adapter) is not None

    def _folder_of(self, session: str) -> Path:
        return self._held(session).record.memory.folder()

    def _load_memory(self, session: str) -> None:
        self._open(self._request(memorytools.LOAD, {}, session), ()).result()

    def _wake(self, session: str) -> None:
        """Loads a session's memory if it has one, and this home lacks it."""
        held, stay = self._held(session), self._dispatcher.stays.get(session)
        number = held.record.memory.stay
        is_home = self.home and held.epoch == held.record.epoch
        if number and is_home and (stay is None or stay.number != number):
            self._load_memory(session)

    def _drop_memory(self, session: str) -> None:
        self._dispatcher.stays.pop(session, None)

    def _name(self, session: str | None) -> str:
        name = session if session is not None else self.session
        if not name:
            raise ValueError("the harness has no session: name one")
        return name

    def _held(self, session: str | None) -> _HeldSession:
        name = self._name(session)
        epoch = self._last_epochs.get(name, 1)  # the worker refuses a lower one under this name
        return self._sessions.setdefault(name, _HeldSession(SessionRecord(epoch=epoch), epoch))

    def _run_hook(self, hook: hooks.Hook, session: str, arguments: dict[str, object]) -> Any:
        if hook.tool not in self._toolbox.hooks:
            return None
        return self._open(self._request(hook.tool, arguments, session), ()).result()

    def call(self, tool: str, /, **arguments: object) -> Any:
        """Calls a tool and gives its result. The chunks of a tool that yields come as a list.

        Args:
            tool: its name.
            arguments: its arguments; for the Input parameter, an iterable.

        Raises:
            Error: the error that a caller gets. The cause of a ToolFailedError is the tool's
                exception.
        """
        return self.start(tool, **arguments).result()

    def stream(self, tool: str, /, **arguments: object) -> Iterator[Any]:
        """Calls a tool and gives its chunks as they come. Leaving the loop cancels the call.

        Args:
            tool: its name.
            arguments: as for call.

        Raises:
            Error: as for call.
        """
        running = self._begin(tool, arguments, stream=True)
        try:
            yield from running
        finally:
            running.cancel()

    def start(self, tool: str, /, **arguments: object) -> RunningCall:
        """Calls a tool without waiting for it.

        Args:
            tool: its name.
            arguments: as for call.
        """
        return self._begin(tool, arguments, stream=False)

    # Stored jobs. None runs unless a test asks for it.

    def jobs(self) -> list[SubmittedJob]:
        """Gives the jobs that tools have submitted, oldest first, without the replaced ones.

        As on a host, a submission fails if it lacks a required argument or has an unknown one. The
        harness checks that for its own tools, if the job names no pool. It accepts any other tool,
        and any cron line.
        """
        with self._job_store.lock:
            return [record.job for record in self._job_store.records.values()]

    def run_job(self, job_id: str) -> Any:
        """Runs a queued job now, once, in its session and as its caller, and gives its result.

        A repeating job is queued again afterwards. So is an idempotent job that has failed, where a
        host would try it again. While other threads run as many jobs of its tool as ``max_running``
        allows, this waits.

        Raises:
            ConflictError: the job isn't queued, or waits for a job that it needs.
            Error: as for call.
        """
        tools = self._toolbox.tools
        return self._job_store.run(
            job_id,
            self._attempt,
            lambda name: name in tools and tools[name].idempotent,
            self._max_running,
        )

    def _max_running(self, name: str) -> int | None:
        tool = self._toolbox.tools.get(name)
        schema = msgspec.json.decode((tool and tool.signature.input_schema) or "{}")
        most: int | None = schema.get("x-snakepit", {}).get("max_running")
        return most

    def _check_job(self, job: SubmittedJob) -> None:
        tool = self._toolbox.tools.get(job.tool)
        if tool is not None and job.pool is None:
            check_names(tool.signature.input_schema, job.arguments)

    def _attempt(self, record: JobRecord) -> Any:
        job = record.submission
        self._prepare_session(job.session)
        request = self._request(job.tool, {}, job.session)
        request.id = hostmetadata.ATTEMPT + request.id
        request.payload, request.identity = job.args, record.identity
        request.metadata = job.metadata | {hostmetadata.JOB: record.job.id}
        request.codec = KEPT
        own, declared = forms_of(self._open(request, ())._payload())  # noqa: SLF001  a class of this module
        record.own_result = own
        return _without_tables(declared if self._declared else own)

    def _begin(self, tool: str, arguments: dict[str, object], *, stream: bool) -> RunningCall:
        found = self._toolbox.tools.get(tool)
        name = found.signature.input if found is not None else ""
        chunks: Any = arguments.pop(name, ()) if name else ()
        session = self.session or ""
        self._prepare_session(session)
        request = self._request(tool, arguments, session)
        request.stream, request.input = stream, bool(name)
        return self._open(request, chunks)

    def _prepare_session(self, session: str) -> None:
        if session and self.home and not self._held(session).begun:
            self.open_session(session)
        if session and self.home and self._held(session).has_lost_home:
            self.restore_session(self._held(session).saved, session)
        if session:
            self._wake(session)

    def _request(self, tool: str, arguments: dict[str, object], session: str) -> Request:
        self._calls += 1
        request = Request(
            tool=tool,
            payload=_values.encode_arguments(arguments),
            id=f"call-{self._calls}",
            session=session,
            deadline=time.monotonic() + self.timeout,
            declared=self._declared,
            identity=msgspec.json.encode(self.caller or Caller("local")).decode(),
        )
        if session:
            request.epoch = self._held(session).epoch if self.epoch is None else self.epoch
            request.away = not self.home
        return request

    def _open(self, request: Request, chunks: Iterable[object]) -> RunningCall:
        link = _HarnessLink(request.tool, chunks, self._host_tools, self.progress)
        if request.session:
            record = self._held(request.session).record
            link.state = _session_tools(record, request.epoch, is_sync=self._is_sync)
            if not request.tool.startswith(RESERVED):
                link.on_run = functools.partial(self._end_call, record, self._dispatcher)
        running = request.metadata.get(hostmetadata.JOB, "")
        link.state[jobs.TOOL] = functools.partial(self._job_store.serve, request.session, running)
        call = self._dispatcher.open(request, link)
        return RunningCall(link, call, self._dispatcher)

    def _end_call(
        self, record: SessionRecord, worker: Dispatcher, call: Call
    ) -> errors.Error | None:
        """Does to the memory what a host does before it answers, and gives the error of that."""
        stay = worker.stays.get(call.request.session)
        if not self._is_sync:
            record.memory.count_call()
            return None
        is_current = worker is self._dispatcher and call.request.epoch == record.epoch
        if stay is None or stay.number != record.memory.stay or not is_current:
            return None
        if call.reason == "worker_crashed":
            return None
        has_hooks = bool(self._toolbox.hooks)  # they may have kept objects of the memory
        if not (call.has_asked_for_memory or has_hooks):
            return None
        return record.memory.save_for_answer(stay, record.version)


@dataclass(slots=True)
class _HeldSession:
    """A session in one harness."""

    record: SessionRecord
    epoch: int
    """The session's epoch when this harness got it."""
    begun: bool = False
    """Whether it was opened or restored here."""
    has_lost_home: bool = False
    """It's restored at its next call."""
    saved: bytes | None = None
    """The result of on_session_save, while the session sleeps."""


def _close_worker(dispatcher: Dispatcher, toolbox: Toolbox, loop: ToolLoop) -> None:
    dispatcher.end_all()
    dispatcher.close()
    try:
        _adapter.close(toolbox, loop)
    finally:
        ownmodules.forget_adapter(toolbox.adapter)
        dispatcher.drain(loop.close)  # cancelled tools may still clean up on it


def _session_tools(
    record: SessionRecord, epoch: int, *, is_sync: bool
) -> dict[str, Callable[..., object]]:
    def change(changes: list[dict[str, Any]]) -> int:
        return record.change(epoch, changes, call=change)  # each call has its own function

    def open_memory(stay: int) -> dict[str, object]:
        record.check_epoch(epoch)
        return {**record.memory.open(stay, record.version), "is_sync": is_sync}

    def hold(stay: int, **_more: object) -> None:
        record.check_epoch(epoch)
        record.memory.stay = stay

    return {GET: record.read, SET: change, memorytools.OPEN: open_memory, memorytools.HOLD: hold}


def _without_tables(kept: bytes) -> Any:
    """Decodes a job's result as that of any other call, in which data frames are maps."""
    if not kept:
        return None
    return _values.decode(_values.encode(_values.decode(kept), strict=False, tables=False))


class RunningCall:
    """A call that was started. Iterating gives its chunks."""

    def __init__(self, link: _HarnessLink, call: Call | None, dispatcher: Dispatcher) -> None:
        """Made by Harness.start."""
        self._link = link
        self._call = call
        self._dispatcher = dispatcher
        self._cause: BaseException | None = None

    def cancel(self) -> None:
        """Cancels the call; does nothing after its end."""
        if self._call is not None:
            self._dispatcher.stop(self._call, "cancelled")

    def result(self) -> Any:
        """Waits for the end and gives the result.

        Raises:
            Error: the call's error.
        """
        return self._value()

    def __iter__(self) -> Iterator[Any]:
        link = self._link
        while True:
            self._wait(lambda: link.ended or bool(link.chunks))
            if not link.chunks:
                break
            yield _values.decode(link.chunks.popleft())
            if self._call is not None:
                self._call.notify()
        result = self._value()
        if link.payload:  # the tool doesn't yield
            yield result

    def _value(self) -> Any:
        payload = self._payload()
        return _values.decode(payload) if payload else None

    def _payload(self) -> bytes:
        link = self._link
        self._wait(lambda: link.ended)
        if link.error is not None:
            if link.error.__cause__ is not None:  # the link lives until a garbage collection
                self._cause, link.error.__cause__ = link.error.__cause__, None
            # The error as a caller receives it, with the original exception as its cause.
            raise wire.from_proto(wire.to_proto(link.error)) from self._cause
        return link.payload

    def _wait(self, ready: Callable[[], bool]) -> None:
        while not ready():
            now = time.monotonic()
            left = self._dispatcher.expire(now)
            with self._link.news:
                self._link.news.wait_for(ready, left)


class _HarnessLink(Link):
    """The connection between a call and the test."""

    takes_cause = True

    def __init__(
        self,
        tool: str,
        chunks: Iterable[object],
        host_tools: dict[str, Callable[..., object]],
        progress: list[Progress],
    ) -> None:
        self.call: Call | None = None
        self.news = threading.Condition()
        self.chunks: deque[bytes] = deque()
        self.payload = b""
        self.error: errors.Error | None = None
        self.closed = False
        self.ended = False
        self.state: dict[str, Callable[..., object]] = {}
        """The host's tools for the session's state, memory and jobs."""
        self.on_run: Callable[[Call], errors.Error | None] = lambda _call: None
        """Called at the end of a call whose tool has begun. Its error replaces the outcome."""
        self._tool = tool
        self._input = iter(chunks)
        self._host_tools = host_tools
        self._progress = progress

    @property
    @override
    def max_payload(self) -> int:
        return _MAX_PAYLOAD

    @property
    @override
    def tables(self) -> bool:
        return False  # as for any reader without types

    @override
    def writable(self) -> bool:
        return not self.chunks

    @override
    def send(self, payload: bytes) -> None:
        with self.news:
            self.chunks.append(payload)
            self.news.notify_all()

    @override
    def readable(self) -> bool:
        return True

    @override
    def take(self) -> bytes | None:
        for chunk in self._input:
            return _values.encode(chunk, strict=True)
        return None

    @override
    def progress(self, done: float, total: float, message: str) -> None:
        self._progress.append(Progress(self._tool, done, total, wire.cut(message, 256)))

    @override
    def end(self, payload: bytes, error: errors.Error | None) -> None:
        if self.call is not None and self.call.started:
            unstored = self.on_run(self.call)
            error = error if unstored is None else with_error_of_tool(unstored, error)
        with self.news:
            self.payload, self.error, self.ended = payload, error, True
            self.news.notify_all()

    @override
    def ask(self, tool: str, payload: bytes, deadline: float | None) -> HostCall:
        asked = _HostToolCall(self._function(tool), payload, self.call)
        threading.Thread(target=asked.run, name=f"host-{tool}", daemon=True).start()
        return asked

    def _function(self, tool: str) -> Callable[..., object]:
        if tool == "snakepit.tools":
            return self._list_tools
        function = self._host_tools.get(tool) or self.state.get(tool)
        if function is None:
            text = f"the host has no tool {tool!r}; give it one by Harness.host_tool"
            raise errors.ToolNotFoundError(text)
        return function

    def _list_tools(self) -> list[dict[str, str]]:
        return [
            {"name": name, "description": (function.__doc__ or "").strip(), "input_schema": ""}
            for name, function in sorted(self._host_tools.items())
        ]


class _HostToolCall:
    """A call to a host tool."""

    def __init__(self, function: Callable[..., object], payload: bytes, call: Call | None) -> None:
        self.done = False
        self._function = function
        self._payload = payload
        self._call = call
        self._result = b""
        self._error: errors.Error | None = None

    def run(self) -> None:
        """Runs the function."""
        try:
            arguments: dict[str, object] = _values.decode(self._payload)
            value = self._function(**arguments)
            if inspect.iscoroutine(value):
                value = asyncio.run(value)
            self._result = _values.encode(value, strict=True)
        except BaseException as e:  # noqa: BLE001  the test's own function
            error = wire.as_error(e)
            self._error = hidden(error) if is_hidden(error) else error
        self.done = True
        if self._call is not None:
            self._call.notify()

    def result(self) -> bytes:
        """Gives the result."""
        if self._error is not None:
            raise wire.own_copy(self._error)
        return self._result

    def abandon(self) -> None:
        """Does nothing: the function runs to its end, and its result is ignored."""
