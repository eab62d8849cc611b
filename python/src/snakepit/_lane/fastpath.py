"""The fast path: plain calls run without the dispatcher.

A plain call comes in a compact frame, for a PlainTool. The fast path handles one outcome: the tool
returns soon, and its result is written at once. For everything else the calls are *promoted*: they
get the Inbound and the Call that they would have had, and the dispatcher goes on with them. So
errors, cancels and deadlines have one implementation.

The fast path uses the slots that the dispatcher's calls leave free. Code that looks at calls,
or adds one, does so inside ``with fast_path``, which promotes them all.

One thread at a time has the *turn*: it reads the lane and runs the calls. The turn goes to the
thread that the next tool belongs on, and back to the main thread with each promotion. With several
slots, a ``def`` tool that waits for a host tool steps *aside*: it passes the turn on, and keeps its
slot and its thread until it ends.
"""

from __future__ import annotations

import math
import os
import threading
from collections import deque
from queue import SimpleQueue
from time import monotonic
from typing import TYPE_CHECKING, Final, Protocol

from snakepit._calls.call import IN_CHILD, MainThread
from snakepit._calls.interrupt import NO_TOOL
from snakepit._lane.plaincall import PlainCall
from snakepit._lane.plaintool import Place, plain_tools
from snakepit._lane.streams import Inbound

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._calls.call import Call
    from snakepit._calls.dispatch import Dispatcher
    from snakepit._calls.interrupt import SignalInterrupt, Token
    from snakepit._lane.compact import CompactCall
    from snakepit._lane.plaincall import PlainLane
    from snakepit._lane.streams import Outbound
    from snakepit._values import Parts

# A running call's deadline is watched once the standby reader has promoted it, some milliseconds
# after its start. A call with fewer seconds left than this takes the long way.
_MIN_TIME: Final = 0.05
# The standby reader doesn't take over while other calls keep beginning. So a call is also promoted
# when it has run, or waited for the dispatcher's calls, for so many seconds. A call that is aside
# holds up no other, so only its deadline promotes it.
_MAX_AGE: Final = 0.025
# With several slots, calls of tools that belong on different threads run side by side. Passing the
# turn among them costs more than it saves, so after such a mix the fast path rests for so long.
_REST: Final = 0.05


class _Main(MainThread, Protocol):
    interrupt: SignalInterrupt
    started: int
    """Counts calls; the standby reader takes over when it stands still."""

    def wake_standby(self) -> None: ...

    def watch_deadline(self, deadline: float) -> None: ...

    def wait_until(self, end: float, ready: Callable[[], bool]) -> None: ...


class FastPath:
    """Queues plain calls, begins and ends them, and promotes them."""

    def __init__(self, dispatcher: Dispatcher, main: _Main) -> None:
        """Must be called on the main thread."""
        self.dispatcher = dispatcher
        self.slots = dispatcher.toolbox.slots
        self.invite: dict[Place, Callable[[], None]] = {}
        """Asks the thread of a place other than MAIN to call take_turn."""
        self.has_spare_thread: Callable[[], bool] = lambda: False
        """Tells whether the pool can take the turn at once. No tool's thread starts another."""
        self.in_child = False  # cheaper for each call than getpid
        os.register_at_fork(after_in_child=self._note_fork)
        self._main = main
        self._main_thread = threading.get_ident()
        self._tools = plain_tools(dispatcher.toolbox.tools, self.slots)
        # Taken before the locks of lane and dispatcher; a promotion enters it again through both.
        self.lock = threading.RLock()
        """Is held for begin and end, and never while the adapter's code runs."""
        # Guarded by the lock.
        self.place = Place.MAIN
        self.thread = self._main_thread
        """The thread that has the turn; 0 while the place's thread hasn't taken it."""
        self.running: dict[int, PlainCall] = {}
        """By number. Only an event loop runs several."""
        self.aside: dict[int, PlainCall] = {}
        """The calls that have left running, by number."""
        self._aside_until = math.inf  # they are promoted then, in time for their first deadline
        self.waiting: deque[CompactCall] = deque()
        # The lane of the waiting calls, the number of the first of them, and when it arrived.
        self._lane: PlainLane
        self._number = 0
        self._arrived = 0.0
        self._rests_until = 0.0

    def renew_tools(self) -> None:
        """Takes the tools of the dispatcher's new toolbox."""
        toolbox = self.dispatcher.toolbox
        self._tools = plain_tools({} if toolbox.awaits_setup else toolbox.tools, self.slots)

    def _note_fork(self) -> None:
        self.in_child = True

    def offer(self, lane: PlainLane, first: int, calls: list[CompactCall]) -> bool:
        """Takes calls with consecutive numbers; False: they need the long way."""
        with self.lock:
            now = monotonic()
            if lane.closed or threading.get_ident() != self.thread or now < self._rests_until:
                return False
            if self.waiting and (lane is not self._lane or first != self._next_number()):
                return False
            if self.slots > 1 and self._would_give_way(calls[0]):
                return False
            has_room = self._has_room(len(calls))
            if not (has_room or self._may_queue(calls)):
                return False
            if self.waiting:
                _add_time(calls, now - self._arrived)
            else:
                self._lane, self._number, self._arrived = lane, first, now
            self.dispatcher.record_epochs(calls)
            self.waiting += calls
        if not has_room:
            self._main.wake_standby()  # for promote_overdue
        return True

    def _would_give_way(self, asked: CompactCall) -> bool:
        """Tells whether begin would promote a call at once, after waking the standby reader."""
        if self.waiting or self.place is not Place.MAIN or self.dispatcher.is_full():
            return False
        tool = self._tools.get(asked.tool)
        return tool is None or (
            tool.must_be_quick and not self.dispatcher.quick.is_quick(asked.tool)
        )

    def _next_number(self) -> int:
        return self._number + 2 * len(self.waiting)

    def _has_room(self, more: int) -> bool:
        """Tells whether no call would depend on the end of one of the dispatcher's."""
        free = self.dispatcher.free_slots()
        if free == self.slots:
            return True
        return free >= len(self.running) + len(self.aside) + len(self.waiting) + more

    def _may_queue(self, calls: list[CompactCall]) -> bool:
        """Tells whether calls may wait here until the dispatcher has a slot.

        In its queue they would keep it busy, and so send all later calls the long way too.
        """
        if self.place is not Place.MAIN or not self.dispatcher.is_full():
            return False
        return all(
            asked.tool in self._tools and not 0 < asked.timeout_us < _MIN_TIME * 1e6
            for asked in calls
        )

    def is_ready(self) -> bool:
        """Tells the main thread whether it can begin the waiting calls; it may promote them."""
        if not self.waiting or self.dispatcher.is_full():
            return False
        if self._has_room(0):
            return True
        self.promote_all()  # the dispatcher gives them the slots as those become free
        return False

    def note_free_slot(self) -> None:
        """Wakes the main thread if calls have waited for the dispatcher; from any thread."""
        if self.waiting:
            self._main.wake()

    def promote_overdue(self, now: float) -> float | None:
        """Promotes calls that wait for the dispatcher too long, or are aside near a deadline.

        Returns:
            The seconds until that is due.
        """
        due = self._aside_until
        if self.waiting and not self._has_room(0):
            due = min(due, self._arrived + _MAX_AGE)
        elif self.waiting and self.place is Place.MAIN and not self.running:
            self._main.wake()  # a cancel or a batch makes room without the end of a call
        if due == math.inf or (due <= now and self.promote_all(wait=False)):
            return None
        return max(due - now, 0)

    def take_turn(self, place: Place) -> bool:
        """Gives the turn to this thread; False if the invitation is out of date."""
        with self.lock:
            if self.place is not place or self.thread:
                return False
            self.thread = threading.get_ident()
            return True

    def leave_turn(self) -> None:
        """Gives the turn back to the main thread, if this thread has it."""
        with self.lock:
            if self.thread == threading.get_ident():
                self._return_turn()

    # For the thread that has the turn, with the lock held. The time of a small call is that of its
    # bytecode, so begin and end are not split further.

    def begin(self, token: Token) -> PlainCall | None:
        """Begins the first waiting call; None if it's promoted, or the turn has passed on."""
        asked, number, now = self.waiting[0], self._number, monotonic()
        tool = self._tools.get(asked.tool)
        if tool is None or (tool.must_be_quick and not self.dispatcher.quick.is_quick(asked.tool)):
            self._give_way(now)
            return None
        if self.aside and len(self.aside) + len(self.running) >= self.slots:
            self._give_way(now)
            return None
        if tool.place is not self.place:
            self._pass_turn(tool.place, now)
            return None
        if (
            0 < asked.timeout_us < (now - self._arrived + _MIN_TIME) * 1e6
            or (self.running and now - next(iter(self.running.values())).started > _MAX_AGE)
            or (asked.epoch and self.dispatcher.highest_epoch(asked.session) > asked.epoch)
            or (asked.revocable and not self._lane.claim(number))
        ):
            self._promote_all()
            self.dispatcher.expire(now)
            return None
        self.waiting.popleft()
        self._number = number + 2
        self._main.started += 1
        plain = PlainCall(self, self._lane, number, asked, tool, token, self._arrived, now)
        self.running[number] = plain
        return plain

    def end(self, plain: PlainCall, result: Parts) -> bool:
        """Sends the result of a call; False: the dispatcher has to end it.

        The lock is held until the result is written, since a drain ends the process after that.
        """
        if plain.call is not None:
            return False
        is_aside = plain.wakeups is not None
        is_last = not (plain.lane.expects_replies() if is_aside else self.waiting)
        if not plain.lane.end_plain(plain.number, result, is_last):
            return False
        if plain.asked.keep:
            self.dispatcher.kept.add_result(plain.asked, result)
        del (self.aside if is_aside else self.running)[plain.number]
        return True

    def _give_way(self, now: float) -> None:
        """Promotes all calls, for one that can't run in this turn."""
        if self.slots > 1 and self.place is not Place.MAIN:
            self._rests_until = now + _REST
        self._promote_all()
        self.dispatcher.expire(now)

    def _pass_turn(self, place: Place, now: float) -> None:
        if self.running:
            self._give_way(now)
        elif place is Place.MAIN:
            self._return_turn()
        else:
            self.place, self.thread = place, 0
            try:
                self.invite[place]()
            except RuntimeError:  # the place has no thread, and the dispatcher says so
                self._give_way(now)

    def _return_turn(self) -> None:
        if self.place is not Place.MAIN:
            self.place, self.thread = Place.MAIN, self._main_thread
            self._main.wake()

    # For a tool that calls a host tool. A quick answer, as to a write of state, needs no promotion.

    def has(self, plain: PlainCall) -> bool:
        """Tells whether the call runs in this process, and isn't promoted."""
        calls = self.running if plain.wakeups is None else self.aside
        return calls.get(plain.number) is plain and not self.in_child

    def may_wait(self, plain: PlainCall) -> bool:
        """Tells whether this thread may wait for a host tool without a promotion."""
        if threading.get_ident() != plain.token.thread or not self.has(plain):
            return False
        return plain.tool.place is Place.POOL or monotonic() - plain.started < _MAX_AGE

    def wait(self, plain: PlainCall, asked: Outbound) -> None:
        """Returns when there is an answer, or the call needs a promotion."""
        if plain.tool.place is Place.MAIN:
            end = plain.started + _MAX_AGE
            self._main.wait_until(end, lambda: asked.done or plain.call is not None)
            return
        wakeups = asked.wakeups = plain.wakeups or self._step_aside(plain)
        while not asked.done and plain.call is None:
            wakeups.get()

    def _step_aside(self, plain: PlainCall) -> SimpleQueue[None]:
        wakeups: SimpleQueue[None] = SimpleQueue()
        deadline = plain.asked.deadline(plain.arrived) or math.inf
        with self.lock:
            if plain.call is not None:
                return wakeups
            until = min(deadline - _MIN_TIME, self._aside_until if self.aside else math.inf)
            plain.wakeups, self._aside_until = wakeups, until
            self.aside[plain.number] = self.running.pop(plain.number)
            self._pass_turn(Place.POOL if self.has_spare_thread() else Place.MAIN, monotonic())
        self._main.watch_deadline(until)
        return wakeups

    # Promotion, from any thread.

    def promote_all(self, *, wait: bool = True) -> bool:
        """Hands all calls over to the dispatcher; False: it would have had to wait for the lock."""
        if not self.lock.acquire(blocking=wait):
            return False
        try:
            self._promote_all()
        finally:
            self.lock.release()
        return True

    def __enter__(self) -> None:
        """Promotes all calls, and takes none until the block is left."""
        self.lock.acquire()
        self._promote_all()

    def __exit__(self, *_raised: object) -> None:
        self.lock.release()

    def promote(self, plain: PlainCall) -> Call:
        """Promotes all calls, and gives the Call of one that has begun."""
        if self.in_child:
            raise RuntimeError(IN_CHILD)
        with self._main.interrupt.current or NO_TOOL, plain.token, self:
            if plain.call is None:  # the call has ended, and the adapter has kept its context
                inbound = Inbound(plain.lane, plain.number, plain.asked)
                call = self._call_of(plain, inbound)
                call.ended = True
                plain.call = call
            return plain.call

    def _promote_all(self) -> None:
        running, thread = [*self.aside.values(), *self.running.values()], self.thread
        self.aside.clear()
        self.running.clear()
        self._aside_until = math.inf
        self._return_turn()
        for plain in running:
            self._adopt(plain, thread)
        if self.waiting:
            calls = list(self.waiting)
            self.waiting.clear()
            self._lane.open_all(self._number, calls, self._arrived)

    def _adopt(self, plain: PlainCall, thread: int) -> None:
        call = self._call_of(plain, plain.lane.adopt(plain.number, plain.asked, plain.arrived))
        if plain.task is not None:
            call.interrupt_task(plain.task, thread)
        else:
            call.interrupt_by(plain.token)
        if plain.tool.place is Place.MAIN:
            call.main_thread = self._main
        self.dispatcher.adopt(call)
        plain.call = call
        if plain.wakeups is not None:
            plain.wakeups.put(None)

    def _call_of(self, plain: PlainCall, inbound: Inbound) -> Call:
        tool = self.dispatcher.toolbox.tools[plain.asked.tool]
        inbound.call = self.dispatcher.new_call(inbound.request, tool, inbound)
        inbound.call.started = plain.started
        return inbound.call


def _add_time(calls: list[CompactCall], seconds: float) -> None:
    """Keeps the deadlines of calls that count as having arrived so much earlier."""
    micros = int(seconds * 1e6)
    for asked in calls:
        if asked.timeout_us:
            asked.timeout_us += micros
