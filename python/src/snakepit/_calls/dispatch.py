"""The dispatcher: admits calls to the worker's slots and ends each of them."""

from __future__ import annotations

import threading
import time
from collections import deque
from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING, Any, Final, Protocol

from snakepit import errors
from snakepit._api.tool import NAME
from snakepit._calls import batchoptions, inspection, interrupt, threadlimit
from snakepit._calls.batch import Batch
from snakepit._calls.call import Call, Link, stopped
from snakepit._calls.execution import run_tool
from snakepit._calls.keptcalls import KeptCalls
from snakepit._calls.quicktools import QuickTools
from snakepit._calls.runners import LoopRunner
from snakepit._sessions import memorytools
from snakepit._sessions.departures import Departures
from snakepit._sessions.fences import Fences
from snakepit._telemetry import tracing
from snakepit._tools import check, hooks, variables
from snakepit._tools.results.result import DEFAULT_KNOBS
from snakepit._tools.toolloop import ToolLoop

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from snakepit._calls.interrupt import Token
    from snakepit._calls.latesetup import LateSetup
    from snakepit._calls.memories import Memories
    from snakepit._calls.memoryrequests import MemoryRequests
    from snakepit._calls.request import Request
    from snakepit._calls.runners import Runner
    from snakepit._sessions.memory.stay import Stay
    from snakepit._tools.toolbox import Tool, Toolbox

# How many calls may wait for a slot: as many as a lane may have open.
MAX_WAITING: Final = 1024

# How often a tool that doesn't stop is interrupted again, in seconds.
_RESEND: Final = 0.005

# How often the worker looks after calls that wait for a thread, at least, in seconds.
_THREAD_RETRY: Final = 0.05

# How long the adapter's close waits for the clean-up of the calls that it ends, in seconds.
_CLEAN_UP_TIMEOUT: Final = 0.5


_HOOKS: Final = frozenset(hook.tool for hook in (*hooks.HOOKS, hooks.STOP))


class _OfSession(Protocol):
    tool: str
    session: str
    epoch: int


class Dispatcher:
    """Takes calls from lanes, gRPC and the harness, and ends each with a result or an error.

    At most ``toolbox.slots`` calls run at once, ``async def`` tools included; the others wait in
    order. So an adapter with one slot never sees two calls at once.
    """

    def __init__(
        self,
        toolbox: Toolbox,
        runner: Runner,
        *,
        loop: ToolLoop | None = None,
        strict: bool = True,
    ) -> None:
        """Takes calls from now on. Each starts with the context variables as they are now.

        Args:
            toolbox: the tools.
            runner: where ``def`` tools run.
            loop: where ``async def`` tools run; None for a loop of their own.
            strict: results that can't be encoded are errors.
        """
        self.toolbox = toolbox
        self.strict = strict
        self.knobs = DEFAULT_KNOBS
        """The pool's other knobs for results."""
        self.on_change: Callable[[], None] = lambda: None
        """Called after each change that can make expire due earlier than its last result said."""
        self.on_deadline: Callable[[float], None] = lambda _deadline: self.on_change()
        """Is called instead for a new call whose only such change is its deadline."""
        self.on_free_slot: Callable[[], None] = lambda: None
        """Called when a call has ended, and none has waited for its slot."""
        self.on_new_toolbox: Callable[[], None] = lambda: None
        self.late_setup: LateSetup | None = None
        """Runs setup once a session's files are there. A worker sets it before the first call."""
        self.fast_path: AbstractContextManager[None] = nullcontext()
        """Entering it moves the fast path's calls into _running and _waiting."""
        self.new_variables = variables.snapshot()
        """Makes the context variables of a call."""
        self.quick = QuickTools(toolbox.tools)
        self.stays: dict[str, Stay] = {}
        """The memories of sessions, by their ids."""
        self.kept = KeptCalls(self.stays)
        self._departures = Departures()
        self._memories: Memories | None = None
        self._requests: MemoryRequests | None = None
        self._keeps_memory_threads = False
        self._inspection = inspection.Inspection()
        self._runner = runner
        self._loop = loop or ToolLoop()
        self.loop_runner = LoopRunner(self, self._loop, lambda: self.new_variables())  # noqa: PLW0108  serve replaces it
        self._lock = threading.Lock()
        # Guarded by the lock.
        self._running: set[Call] = set()
        self._waiting: deque[Call] = deque()
        self._batches: dict[Call, Batch] = {}  # each by the call whose slot it uses
        self._gathered: set[Call] = set()  # running calls that take no more into a batch
        self._fences = Fences()
        self.highest_epoch = self._fences.highest  # one look-up, which needs no lock
        self.draining = False
        self._stopping = False
        self._idle: list[Callable[[], None]] = []

    def serve(self, toolbox: Toolbox) -> None:
        """Takes the same tools of another instance, and the context variables as they are now."""
        self.new_variables = variables.snapshot()
        self.toolbox = toolbox
        self.quick = QuickTools(toolbox.tools)
        if self._memories is not None:
            self._memories.serve(toolbox.adapter)
        self.on_new_toolbox()

    def new_call(self, request: Request, tool: Tool, link: Link) -> Call:
        """Makes a call with the pool's knobs for results."""
        call = Call(request, tool, link, strict=self.strict, knobs=self.knobs)
        call.find_stay, call.stays = self._find_stay, self.stays
        call.departures = self._departures
        return call

    def memories(self) -> Memories:
        """Gives what loads and drops the memories of sessions."""
        made = self._memories
        if made is not None:
            return made
        from snakepit._calls.memories import Memories  # noqa: PLC0415  few adapters need it

        adapter = self.toolbox.adapter
        made = Memories(self.stays, self.kept, adapter, self._loop, late=self.late_setup)
        with self._lock:  # several threads may be the first
            self._memories = self._memories or made
            return self._memories

    def keep_memory_threads(self, *, at_once: bool) -> None:
        """Keeps threads for checkpoints from now on, or from the first use of a memory.

        They never end, so only a worker calls this.
        """
        self._keeps_memory_threads = True
        if at_once:
            self._memory_requests()

    def _find_stay(self, call: Call) -> Stay:
        if self._requests is None and not call.in_child():
            with call.mask_interrupt():  # an interrupt could leave an import half done
                self._memory_requests()  # the first checkpoint would wait for these imports
        stay, asker = self.memories().find(call)
        if stay.askers is not None and not call.in_child():
            askers = self._begun_in(call.request.session) if asker.ended else [asker]
            for each in askers:
                each.end_asker = self.memories().end_asker
            stay.askers.add(askers)
        return stay

    def _begun_in(self, session: str) -> list[Call]:
        """Gives a session's running calls. Any of them may be behind a thread that has none."""
        with self.fast_path, self._lock:
            return [call for call in self._begun() if call.request.session == session]

    def _memory_requests(self) -> MemoryRequests:
        made = self._requests
        if made is not None:
            return made
        from snakepit._calls.memoryrequests import MemoryRequests  # noqa: PLC0415  as above

        made = MemoryRequests(self.memories(), self._awaits_end)
        with self._lock:  # several threads may be the first
            requests = self._requests = self._requests or made
        if self._keeps_memory_threads and self.memories().keeper is None:
            requests.reserve_threads()  # a keeper's code runs in other processes
        return requests

    def _awaits_end(self, session: str) -> bool:
        return self.toolbox.resources.awaits_end(session)

    def open(self, request: Request, link: Link) -> Call | None:
        """Takes a call. The link always gets its end, a refusal included.

        Returns:
            The call, for stop and notify; None when it was refused.
        """
        if request.resume:
            self.record_epoch(request.session, request.epoch)
            return self.kept.resume(request.id, link)
        if request.tool == inspection.TOOL:
            with self.fast_path, self._lock:
                begun = list(self._begun())
            self._inspection.answer(request, link, begun)
            return None
        if request.tool == memorytools.LIST:
            numbers = {session: stay.number for session, stay in self.stays.copy().items()}
            link.end(request.codec.encode(numbers, strict=True), None)
            return None
        if request.tool in memorytools.ABOUT_ONE_DICT:
            return self._memory_requests().open(request, link)
        return self._open_tool(request, link)

    def _find_unlisted(self, name: str) -> Tool | None:
        if name == memorytools.LOAD:
            return self.memories().load_tool
        return self.toolbox.find_unlisted(name)

    def _open_tool(self, request: Request, link: Link) -> Call | None:
        tool = self.toolbox.tools.get(request.tool) or self._find_unlisted(request.tool)
        if tool is None:
            link.end(b"", self._unknown(request))
            return None
        invalid = _bad_request(request)
        if invalid is not None:
            link.end(b"", invalid)
            return None
        if request.tool in _HOOKS:
            with self._lock:
                self._note_hook(request.session)
        highest = self.record_epoch(request.session, request.epoch) if request.epoch else 0
        fenced = _fenced_error(request, highest)
        if fenced is not None:
            link.end(b"", fenced)
            return None
        if request.tool == hooks.CLOSE.tool:
            self.toolbox.drop_cached(request.session)
        if request.tool not in _HOOKS:
            self._departures.forget(request.session)
        if tool.batch:
            request.group, request.arrived = batchoptions.group_of(request, tool), time.monotonic()
        call = self.new_call(request, tool, link)
        if request.keep:
            self.kept.add(call, begun=False)
        link.call = call
        refusal = self._admit(call)
        if refusal is not None:
            call.ended = True
            call.link.end(b"", refusal)
            return None
        if tool.batch:
            for first in list(self._batches):
                first.notify()
        if tool.batch or tool.timeout:
            self.on_change()
        elif request.deadline is not None:
            self.on_deadline(request.deadline)
        return call

    def free_slots(self) -> int:
        """Counts the slots that further calls would get at once."""
        if self.draining or self._waiting:
            return 0
        return max(self.toolbox.slots - len(self._running), 0)

    def is_full(self) -> bool:
        """Tells whether every slot runs a call. Calls also wait beside free slots, for a batch."""
        return len(self._running) >= self.toolbox.slots and not self.draining

    def adopt(self, call: Call) -> None:
        """Takes over a call that the fast path runs."""
        if call.request.keep:
            self.kept.add(call, begun=True)
        with self._lock:
            self._running.add(call)
        self.on_change()

    def stop(self, call: Call, reason: str) -> None:
        """Asks a call to stop. One that hasn't begun ends at once."""
        with self._lock:
            waiting = call in self._waiting
            if waiting:
                self._waiting.remove(call)
        call.stop(reason)
        self._inspection.remember(call)
        if waiting:
            self._end_unstarted(call)
        elif not self._end_threadless(call, reason):
            self.on_change()

    def _end_threadless(self, call: Call, reason: str) -> bool:
        """Ends a stopped call that waits for a thread; False if it doesn't wait for one."""
        if not self._runner.withdraw(call):
            return False
        self.finish(call, None, errors.Cancelled(reason))
        return True

    def stop_all(self, reason: str) -> None:
        """Asks every call to stop, and takes no new ones."""
        with self.fast_path, self._lock:
            self.draining = self._stopping = True
            calls = [*self._waiting, *self._begun()]
        for call in calls:
            self.stop(call, reason)

    def end_all(self) -> None:
        """Stops every call, takes no new ones, and waits for their clean-up, though not for long.

        The adapter's close comes after it, and would take away what the clean-up needs.
        """
        self.stop_all("cancelled")
        idle = threading.Event()
        self.drain(idle.set)
        idle.wait(_CLEAN_UP_TIMEOUT)

    def drain(self, when_idle: Callable[[], None]) -> None:
        """Takes no new calls, and calls when_idle after the last one has ended; from any thread."""
        with self.fast_path, self._lock:
            self.draining = True
            busy = bool(self._running or self._waiting)
            if busy:
                self._idle.append(when_idle)
        if not busy:
            when_idle()

    def reopen(self) -> None:
        """Takes calls again after a drain whose host is gone; never after stop_all."""
        with self._lock:
            if not self._stopping:
                self.draining = False
                self._idle.clear()

    def close(self) -> None:
        """Takes no new calls, and closes the runner after the last call. The loop stays open."""
        self.drain(self._runner.close)

    def expire(self, now: float) -> float | None:
        """Stops the calls whose deadline has passed, and interrupts stopped ones again.

        Returns:
            The seconds until expire is due again; None when no call needs it.
        """
        if not self._running:  # then none waits either
            return None
        left = _THREAD_RETRY if self._runner.catch_up() else None
        with self._lock:
            calls = [*self._begun(), *self._waiting]
        for call in calls:
            pause = self._expire_call(call, now)
            if pause is not None and (left is None or pause < left):
                left = pause
        return left

    def _begun(self) -> set[Call]:
        """Gives the calls that have a slot or share one. The caller holds the lock."""
        calls = self._running.union(*(batch.calls() for batch in self._batches.values()))
        return {call for call in calls if not call.ended}

    def _expire_call(self, call: Call, now: float) -> float | None:
        left, token = call.time_left(now), call.token
        if call.reason is None and left is not None:
            if left > 0:
                return left
            self.stop(call, "deadline")
        if call.reason is None:
            return None
        self._end_threadless(call, call.reason)  # the stop may have come before the runner had it
        return _RESEND if token is not None and token.resend() else None

    def busy_for(self, now: float) -> float:
        """Says for how many seconds the oldest running call has been running; 0 when idle."""
        with self.fast_path, self._lock:
            starts = [c.started for c in self._running if c.started and not c.ended]
        return now - min([now, *starts])  # a call may have begun after now was read

    def record_epoch(self, session: str, epoch: int) -> int:
        """Records a call's epoch, and gives the highest that its session has had."""
        with self._lock:
            return self._fences.record(session, epoch)

    def record_epochs(self, calls: Iterable[_OfSession]) -> None:
        """Records the epochs of those calls that have one."""
        with self._lock:
            for call in calls:
                if not call.epoch:
                    continue
                if call.tool in _HOOKS:
                    self._note_hook(call.session)
                else:
                    self._departures.forget(call.session)
                self._fences.record(call.session, call.epoch)

    def _note_hook(self, session: str) -> None:
        """Comes before the hook's epoch is recorded. The caller holds the lock."""
        if self._fences.is_new(session):
            self._departures.note_unknown(session)

    def refusal(self, call: Call) -> errors.Error | None:
        """Gives an error when a call that is about to begin is revoked, or has an old epoch.

        A call that runs already goes on: the registry refuses what it writes.
        """
        if call.request.claim is not None and not call.request.claim():
            return stopped("cancelled", call.tool.name, call.request.id, ran=False)
        if not call.request.epoch:
            return None
        with self._lock:
            highest = self._fences.highest(call.request.session)
        return _fenced_error(call.request, highest)

    def _unknown(self, request: Request) -> errors.Error:
        name = request.tool
        where = errors.Where(tool=name[:64], call=request.id)
        if not NAME.fullmatch(name):
            shown = name if len(name) <= 64 else f"{name[:61]}…"
            text = f"{shown!r} can't be a tool's name: 1 to 64 letters, digits, '_', '.' or '-'"
            return errors.InvalidToolNameError(text, where=where)
        hint = check.suggest(name, self.toolbox.tools)
        text = f"{self.toolbox.name} has no tool {name!r}"
        return errors.ToolNotFoundError(text, hint=hint, where=where)

    def _admit(self, call: Call) -> errors.Error | None:
        with self.fast_path, self._lock:
            if self.draining:
                return errors.make("draining", "the worker takes no new calls")
            if len(self._running) >= self.toolbox.slots or self._batch_has_room(call):
                if len(self._waiting) >= MAX_WAITING:
                    return errors.make("queue_full", f"{MAX_WAITING} calls are waiting already")
                self._waiting.append(call)
                return None
            self._running.add(call)
        self._start(call)
        return None

    def _batch_has_room(self, call: Call) -> bool:
        """Reports whether a batch that still gathers will take a further call.

        The lock is held, and a slot is free. So only the few calls that gathering batches will take
        are waiting, and counting them is quick.
        """
        group = call.request.group
        if group is None:
            return False
        return sum(c.request.group == group for c in self._waiting) < self._room_in_batches(call)

    def _room_in_batches(self, call: Call) -> int:
        """Gives how many calls of a call's group the gathering batches take. The lock is held."""
        group = call.request.group
        gathering = sum(c.request.group == group and c not in self._gathered for c in self._running)
        return gathering * (call.tool.batch - 1)

    def _take_next(self) -> Call | None:
        """Takes the first waiting call that no gathering batch will take. The lock is held."""
        room: dict[object, int] = {}
        for call in self._waiting:
            group = call.request.group
            if group is not None and group not in room:
                room[group] = self._room_in_batches(call)
            if not room.get(group):
                self._waiting.remove(call)
                return call
            room[group] -= 1
        return None

    def _start(self, call: Call | None) -> None:
        """Takes a call that has a slot, or None. Without a thread it passes the slot on."""
        while call is not None:
            is_for_thread = self._awaits_setup(call) or not call.tool.signature.is_async
            runner = self._runner if is_for_thread else self.loop_runner
            try:
                runner.start(call)
            except RuntimeError:
                call.ended = True
                call.link.end(b"", threadlimit.refusal(call.tool.name))
                call = self._free_slot(call)
            else:
                if self._runner.catch_up():
                    self.on_change()
                return

    def _awaits_setup(self, call: Call) -> bool:
        """Tells whether setup must run before a call, and else gives it its present tool."""
        if self.late_setup is None or call.request.tool == memorytools.LOAD:
            return False
        toolbox, name = self.toolbox, call.request.tool
        call.tool = toolbox.tools.get(name) or toolbox.find_unlisted(name) or call.tool
        return toolbox.awaits_setup

    def _end_unstarted(self, call: Call) -> None:
        call.ended = True
        reason = call.reason or "cancelled"
        call.link.end(b"", stopped(reason, call.tool.name, call.request.id, ran=False))
        self._report_idle()

    def finish(self, call: Call, value: Any, failure: BaseException | None) -> None:
        """Ends a call that ran, and starts the next one; runners call it."""
        try:
            call.end(value, failure)
        finally:
            self._pass_slot(call)

    def _pass_slot(self, call: Call) -> None:
        self._start(self._free_slot(call))

    def _free_slot(self, call: Call) -> Call | None:
        """Gives the waiting call that has got the slot, if there is one."""
        with self._lock:
            self._gathered.add(call)  # a batch's first call may have ended before it gathered
            following = self._take_next() if self._waiting else None
            if following is not None:
                self._running.add(following)
            self._gathered.discard(call)
            self._running.discard(call)  # last: free_slots reads without the lock
        if following is None:
            self.on_free_slot()
            self._report_idle()
        return following

    def _report_idle(self) -> None:
        if not self.draining:
            return
        with self._lock:
            if self._running or self._waiting:
                return
            told, self._idle = self._idle, []
        for tell in told:
            tell()

    # Running a `def` tool, in the thread that calls this.

    def run(self, call: Call, token: Token) -> None:
        """Runs a call's tool in this thread, to its end, with context variables of its own."""
        if self.late_setup is not None and not self._set_up_for(call, self.late_setup):
            return
        if call.tool.signature.is_async:  # it has come here for setup
            call.main_thread = None
            self._start(call)
        elif call.tool.batch:
            batch = Batch(call.tool, token, self.new_variables)
            self.new_variables().run(self._run_batch, call, batch)
        else:
            self.new_variables().run(self._run_traced, call, token)

    def _set_up_for(self, call: Call, setup: LateSetup) -> bool:
        """Gives False if the call has ended, since setup has failed."""
        try:
            while self._awaits_setup(call):
                setup.ensure(call)
        except errors.Error as e:
            self.finish(call, None, e)
            return False
        return True

    def _run_traced(self, call: Call, token: Token) -> None:
        with tracing.of_call(call.request.metadata):
            self._run_single(call, token)

    def _run_single(self, call: Call, token: Token) -> None:
        if call.link.closed:
            call.stop("cancelled")
        if call.reason is not None:
            self.finish(call, None, errors.Cancelled(call.reason))
            return
        refusal = self.refusal(call)
        if refusal is not None:
            self.finish(call, None, refusal)
            return
        call.begin()
        try:
            positional, named = call.prepare()
        except BaseException as e:  # noqa: BLE001  a hint's own code may raise anything
            call.started = 0.0  # it never ran
            self.finish(call, None, e)
            return
        call.interrupt_by(token)
        value, failure = interrupt.run(token, lambda: run_tool(call, positional, named))
        self.quick.note(call.tool.name, time.monotonic() - call.started, call.host_time)
        if failure is not None:
            failure = call.described(failure)
        self.finish(call, value, failure)

    def _run_batch(self, first: Call, batch: Batch) -> None:
        with self._lock:
            self._batches[first] = batch
        try:
            self._fill(first, batch)
            batch.begin()
            self.on_change()
            batch.run(self._loop)
        finally:
            with self._lock:
                del self._batches[first]
            self._pass_slot(first)

    def _fill(self, first: Call, batch: Batch) -> None:
        if first.tool.cache is None:
            calls = [first, *self._gather(first)]
        else:  # a call whose result is in the cache doesn't wait for others
            batch.add([first], self.refusal)
            calls = [] if first.ended else self._gather(first)
        for call in calls:
            call.main_thread = first.main_thread
        batch.add(calls, self.refusal)

    def _gather(self, first: Call) -> list[Call]:
        """Takes the other calls of a batch once it is full or due, or first is stopped."""
        tool, group = first.tool, first.request.group
        # The groups of a tool wait at the same time, or their waits would add up.
        end = (first.request.arrived if tool.options else time.monotonic()) + tool.wait

        def others() -> list[Call]:
            return [c for c in self._waiting.copy() if c.request.group == group][: tool.batch - 1]

        while True:
            first.wait_for(lambda: len(others()) == tool.batch - 1, max(end - time.monotonic(), 0))
            with self._lock:
                taken = others()  # a batch in another slot may have been quicker
                is_full = len(taken) == tool.batch - 1
                if is_full or time.monotonic() >= end or first.reason is not None:
                    self._gathered.add(first)
                    for call in taken:
                        self._waiting.remove(call)
                    return taken


def _fenced_error(request: Request, highest: int) -> errors.Error | None:
    if request.epoch >= highest:
        return None
    where = errors.Where(tool=request.tool, session=request.session, call=request.id)
    text = f"the session has had epoch {highest} here, and this call has {request.epoch}"
    return errors.FencedError(text, hint="another host owns the session now", where=where)


def _bad_request(request: Request) -> errors.Error | None:
    if not request.metadata and len(request.id) < 64 and len(request.session) < 64:
        return None  # nearly every call: no size needs to be computed
    try:
        request.check()
    except errors.InvalidArgumentsError as e:
        return e
    return None
