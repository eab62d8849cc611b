"""The fast path: the main thread runs plain calls without the dispatcher.

A plain call comes in a compact frame, for a PlainTool, to a worker with one slot. The fast path
handles one outcome: the tool returns soon, and its result is written at once. For everything else
the calls are *promoted*: they get the Inbound and the Call that they would have had, and the
dispatcher goes on with them. So errors, cancels and deadlines have one implementation.

The fast path has calls only while the dispatcher has none. Code that looks at calls, or adds one,
does so inside ``with fast_path``, which promotes them all.

The time of a small call is that of its bytecode, so run and _call are not split further.
"""

from __future__ import annotations

import os
import threading
from collections import deque
from time import monotonic
from types import CoroutineType, GeneratorType
from typing import TYPE_CHECKING, Final, Protocol

from snakepit import _values
from snakepit._api import context, mcpclient
from snakepit._calls.call import IN_CHILD, Call, Encoded, MainThread
from snakepit._calls.execution import end_child, result_of
from snakepit._lane.plaincall import PlainCall, PlainLane
from snakepit._lane.plaintool import plain_tools
from snakepit._lane.streams import Inbound
from snakepit._telemetry import tracing
from snakepit._tools.results.result import DEFAULT_KNOBS
from snakepit._values import figures
from snakepit._values.codec import MSGPACK, TABLES

if TYPE_CHECKING:
    from snakepit._calls.dispatch import Dispatcher
    from snakepit._calls.interrupt import SignalInterrupt
    from snakepit._lane.compact import CompactCall
    from snakepit._lane.plaintool import PlainTool

# A running call's deadline is watched once the standby reader has promoted it, some milliseconds
# after its start. A call with fewer seconds left than this takes the long way.
_MIN_TIME: Final = 0.05
_UNFINISHED: Final = frozenset({GeneratorType, CoroutineType})
_set_running: Final = context.running.set


class _Main(MainThread, Protocol):
    started: int
    """Counts calls; the standby reader takes over when it stands still."""


class FastPath:
    """Queues and runs the plain calls of a worker with one slot."""

    def __init__(self, dispatcher: Dispatcher, main: _Main, interrupt: SignalInterrupt) -> None:
        """Must be called on the main thread."""
        self._dispatcher = dispatcher
        self._main = main
        self._interrupt = interrupt
        self._thread = threading.get_ident()
        self._in_child = False  # cheaper for each call than getpid
        os.register_at_fork(after_in_child=self._note_fork)
        self._tools = plain_tools(dispatcher.toolbox.tools)
        self._token = interrupt.token()  # used again until a Call gets it
        # Taken before the locks of lane and dispatcher; a promotion enters it again through both.
        # run holds it except while the adapter's code runs.
        self._lock = threading.RLock()
        # Guarded by the lock.
        self._running: PlainCall | None = None
        self.waiting: deque[CompactCall] = deque()
        # The lane of the waiting calls, the number of the first of them, and when it arrived.
        self._lane: PlainLane
        self._number = 0
        self._arrived = 0.0

    def _note_fork(self) -> None:
        self._in_child = True

    def offer(self, lane: PlainLane, first: int, calls: list[CompactCall]) -> bool:
        """Takes calls with consecutive numbers; False: they need the long way."""
        with self._lock:
            if (
                lane.closed
                or threading.get_ident() != self._thread
                or not self._dispatcher.is_idle()
            ):
                return False
            if not self.waiting:
                self._lane, self._number, self._arrived = lane, first, monotonic()
            elif lane is not self._lane or first != self._number + 2 * len(self.waiting):
                return False
            for asked in calls:
                if asked.epoch:
                    self._dispatcher.record_epoch(asked.session, asked.epoch)
            self.waiting += calls
        return True

    def run(self) -> None:
        """Runs the waiting calls on the main thread, until they are done or promoted."""
        lock, waiting, lane = self._lock, self.waiting, self._lane
        new_variables = self._dispatcher.new_variables
        self._interrupt.current = self._token
        lock.acquire()
        while waiting:
            asked, number, now = waiting[0], self._number, monotonic()
            tool = self._tools.get(asked.tool)
            if (
                tool is None
                or 0 < asked.timeout_us < (now - self._arrived + _MIN_TIME) * 1e6
                or (asked.epoch and self._is_fenced(asked))
                or (asked.revocable and not lane.claim(number))
            ):
                self._promote_all()
                self._dispatcher.expire(now)
                break
            self._number = number + 2
            self._main.started += 1
            plain = PlainCall(self._promote, lane, number, waiting.popleft(), self._arrived, now)
            self._running = plain
            lock.release()
            variables = new_variables()
            if asked.metadata:
                result, failure = variables.run(self._call_traced, plain, tool, asked.metadata)
            else:
                result, failure = variables.run(self._call, plain, tool)
            lock.acquire()  # until it's written: a drain ends the process after the last call
            if failure is not None or plain.call is not None or not lane.end_plain(number, result):
                variables.run(self._finish, plain, result, failure)
            elif asked.keep:
                self._dispatcher.kept.add_result(asked, result)
            self._running = None
        lock.release()

    def _is_fenced(self, asked: CompactCall) -> bool:
        return self._dispatcher.record_epoch(asked.session, asked.epoch) > asked.epoch

    def _call_traced(
        self, plain: PlainCall, tool: PlainTool, metadata: dict[str, str]
    ) -> tuple[_values.Parts, BaseException | None]:
        with tracing.of_call(metadata):
            return self._call(plain, tool)

    def _call(
        self, plain: PlainCall, tool: PlainTool
    ) -> tuple[_values.Parts, BaseException | None]:
        """Runs the adapter's code; gives the encoded result, or the failure."""
        asked, token, named = plain.asked, self._token, None
        _set_running(plain)
        try:
            try:
                named = tool.arguments(asked.payload or plain.lane.arguments_of(asked))
                if tool.context:
                    named[tool.context] = plain.context()
                if asked.declared and figures.unsent:
                    figures.close_unsent()
                token.armed = True  # without its lock: the signal's handler runs in this thread
                if token.reason is not None:
                    token.raise_here()
                value = tool.function(**named)
                if type(value) in _UNFINISHED:
                    value = result_of(plain.promoted(), value)
            finally:
                token.armed = False
            if self._in_child:
                end_child(None)
            if type(value) is Encoded:
                return value.data, None
            if asked.declared or self._dispatcher.knobs is not DEFAULT_KNOBS:
                parts = self._by_hint(tool, asked, value)
            else:
                parts = _values.encode_parts(value, self._dispatcher.strict, asked.tables)
            # A result is kept after it's sent, when the host may use the arguments' memory again.
            if asked.keep and tool.in_place:
                parts = _values.joined(parts)
            return parts, None  # noqa: TRY300  an interrupt may arrive up to here
        except BaseException as e:  # noqa: BLE001  SystemExit too: a tool never ends its worker
            token.armed = False  # the interrupt, which comes once, may have come in the finally
            if self._in_child:
                end_child(e)
            if named is None:
                plain.promoted().started = 0.0  # it never ran
            return b"", e

    def _by_hint(self, tool: PlainTool, asked: CompactCall, value: object) -> _values.Parts:
        codec, dispatcher = TABLES if asked.tables else MSGPACK, self._dispatcher
        return tool.result.encode(
            value,
            codec,
            dispatcher.knobs,
            strict=dispatcher.strict,
            declared=asked.declared,
            pictures=mcpclient.pictures_for(asked.metadata or {}),
        )

    def _finish(
        self, plain: PlainCall, result: _values.Parts, failure: BaseException | None
    ) -> None:
        call = plain.promoted()
        self._lock.release()  # describing a failure runs the adapter's code
        try:
            self._dispatcher.finish(call, Encoded(result), failure)
        finally:
            self._lock.acquire()
        self._token = self._interrupt.token()

    # Promotion, from any thread.

    def promote_all(self, *, wait: bool = True) -> bool:
        """Hands all calls over to the dispatcher; False: it would have had to wait for run."""
        if not self._lock.acquire(blocking=wait):
            return False
        try:
            self._promote_all()
        finally:
            self._lock.release()
        return True

    def __enter__(self) -> None:
        """Promotes all calls, and takes none until the block is left."""
        self._lock.acquire()
        self._promote_all()

    def __exit__(self, *_raised: object) -> None:
        self._lock.release()

    def _promote(self, plain: PlainCall) -> Call:
        if self._in_child:
            raise RuntimeError(IN_CHILD)
        with self._interrupt.current or self._token, self:
            if plain.call is None:  # the call has ended, and the adapter has kept its context
                inbound = Inbound(plain.lane, plain.number, plain.asked.opening())
                call = self._call_of(plain, inbound)
                call.ended = True
                plain.call = call
            return plain.call

    def _promote_all(self) -> None:
        plain, self._running = self._running, None
        if plain is not None:
            call = self._call_of(plain, plain.lane.adopt(plain.number, plain.asked, plain.arrived))
            call.main_thread = self._main
            call.interrupt_by(self._token)
            self._dispatcher.adopt(call)
            plain.call = call
        if self.waiting:
            calls = list(self.waiting)
            self.waiting.clear()
            self._lane.open_all(self._number, calls, self._arrived)

    def _call_of(self, plain: PlainCall, inbound: Inbound) -> Call:
        tool = self._dispatcher.toolbox.tools[plain.asked.tool]
        inbound.call = self._dispatcher.new_call(inbound.request, tool, inbound)
        inbound.call.started = plain.started
        return inbound.call
