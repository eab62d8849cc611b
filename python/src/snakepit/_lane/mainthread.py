"""The main thread: it runs tools, and reads the lane while it has nothing to run.

Handing a call from a reading thread to a running thread costs about as much as the rest of a small
call. So the main thread does both. A second thread, the standby reader, reads while a tool runs
long: cancels and pings are seen then. A thread must hold ``read_lock`` to read.

For tools that run elsewhere, the main thread passes the fast path's turn to their thread, which
then does both in its place.
"""

from __future__ import annotations

import functools
import math
import os
import threading
import time
from collections import deque
from concurrent.futures import Future
from typing import TYPE_CHECKING, Final

from snakepit._calls.interrupt import SignalInterrupt
from snakepit._lane.fastpath import FastPath
from snakepit._lane.loopturn import LoopTurn
from snakepit._lane.plaintool import Place
from snakepit._lane.poller import Poller, Waker, is_readable
from snakepit._lane.threadturn import run_waiting, take_pool_turn

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._calls.call import Call
    from snakepit._calls.dispatch import Dispatcher
    from snakepit._calls.runners import ThreadRunner
    from snakepit._lane.poller import Reader
    from snakepit._tools.toolloop import ToolLoop

# How often the standby reader checks whether a tool runs long, in milliseconds. It takes over after
# one to two ticks.
_TICK: Final = 2
# The tick while a tool waits for the host. The thread with the turn reads then, and most such tools
# end soon after the answer, so a quick tick would take a tenth of a writing worker's time for
# nothing. A tool that runs long right afterwards is noticed that much later.
_SLOW_TICK: Final = 10
# The tick of a worker with one slot in which more than _BUSY_CALLS calls have begun since the last
# tick. Each tick takes the interpreter's lock from them, and no other slot waits for a takeover.
_BUSY_TICK: Final = 6
_BUSY_CALLS: Final = 2
# After so many ticks without a call the standby reader sleeps until wake().
_IDLE_TICKS: Final = 10


class _Job:
    """A function that another thread has handed to the main thread."""

    def __init__(self, work: Callable[[], None]) -> None:
        self._work = work
        self.outcome: Future[None] = Future()

    def run(self) -> None:
        try:
            self._work()
        except BaseException as e:  # noqa: BLE001  the thread that waits raises it
            self.outcome.set_exception(e)
        else:
            self.outcome.set_result(None)


class MainRunner:
    """Runs ``def`` tools one after the other on the main thread, and watches deadlines."""

    def __init__(self) -> None:
        """Must be called on the main thread."""
        self.dispatcher: Dispatcher | None = None
        """Set before the first call."""
        self.fast_path: FastPath | None = None
        self._loop_turn: LoopTurn | None = None
        self._thread = threading.get_ident()
        self.interrupt = SignalInterrupt()
        self._calls: deque[Call | _Job] = deque()
        self._stopped = False
        self.read_lock = threading.Lock()
        """Must be held to read the lane."""
        self._reader_lock = threading.Lock()
        # Written with _reader_lock held: one lane may end while the next one is attached.
        self.reader: Reader | None = None
        # Replaced readers. The thread that holds read_lock closes them.
        self._detached: deque[Reader] = deque()
        self.waker = Waker()
        self._poller = Poller(self.waker)
        self.busy = False  # a tool's own code runs
        self.awaits_host = False  # the thread that has the turn waits for the lane
        self.started = 0  # how often busy became true
        self._standby = _StandbyReader(self)

    # For any thread.

    def start(self, call: Call) -> None:
        """Queues the call for the main thread."""
        call.main_thread = self
        self._calls.append(call)
        if not self.is_main_thread():
            self.waker.wake()

    def run_on_main(self, work: Callable[[], None]) -> None:
        """Runs a function on the main thread, waits for it, and raises what it raises."""
        if self.is_main_thread():
            work()
            return
        job = _Job(work)
        self._calls.append(job)
        self.waker.wake()
        job.outcome.result()

    def attach(self, reader: Reader) -> None:
        """Replaces the lane that is read."""
        with self._reader_lock:
            before, self.reader = self.reader, reader
        if before is not None:
            self._detached.append(before)
        self.waker.wake()
        self._standby.wake()

    def has_passed_turn(self) -> bool:
        """Tells whether another thread has the fast path's turn."""
        return self.fast_path is not None and self.fast_path.thread != self._thread

    def is_main_thread(self) -> bool:
        """Tells whether this is the main thread."""
        return threading.get_ident() == self._thread

    def wake(self) -> None:
        """Makes a waiting main thread check its condition again."""
        if not self.is_main_thread():
            self.waker.wake()

    def wake_standby(self) -> None:
        """Makes the standby reader look at the calls' deadlines again."""
        self._standby.wake()

    def watch_deadline(self, deadline: float) -> None:
        """Does what wake_standby does, unless the standby reader looks before that time anyway."""
        if deadline < self._standby.sleeps_until:
            self._standby.wake()

    def withdraw(self, _call: Call, /) -> bool:
        """Takes nothing back: with one slot, no call that was started waits for another."""
        return False

    def catch_up(self) -> bool:
        """Does nothing, for the same reason."""
        return False

    def close(self) -> None:
        """Does nothing: the main thread ends with the process."""

    def release_in_child(self) -> None:
        """Releases the wakers' pipes in a forked child."""
        self.waker.release_in_child()
        self._standby.release_in_child()
        if self._loop_turn is not None:
            self._loop_turn.release_in_child()

    def stop(self) -> None:
        """Makes run return after the current call."""
        self._stopped = True
        self.waker.wake()

    # For the main thread.

    def open_fast_path(
        self, dispatcher: Dispatcher, loop: ToolLoop, pool: ThreadRunner | None
    ) -> None:
        """Lets plain calls bypass the dispatcher. A worker with one slot has no pool."""
        path = self.fast_path = dispatcher.fast_path = FastPath(dispatcher, self)
        dispatcher.on_free_slot = path.note_free_slot
        dispatcher.on_new_toolbox = path.renew_tools
        self._loop_turn = LoopTurn(path, self, loop)
        path.invite[Place.LOOP] = self._loop_turn.invite
        if pool is not None:
            take_turn = functools.partial(take_pool_turn, path, self)
            path.invite[Place.POOL] = functools.partial(pool.submit, take_turn)
            path.has_spare_thread = pool.has_spare_thread

    def start_standby(self) -> None:
        """Starts the thread that reads the lane while a tool runs. It needs the dispatcher."""
        self._standby.start()

    def run(self) -> None:
        """Runs calls until stop."""
        fast_path, token = self.fast_path, self.interrupt.token()
        assert fast_path is not None  # noqa: S101  opened first
        while not self._stopped:
            if self._calls:
                self._run_next()
            elif fast_path.thread != self._thread:
                self._standby.wake()
                self._poller.wait(None, None)
            elif fast_path.is_ready():
                self._set_busy()
                self.interrupt.current = token
                if not run_waiting(fast_path, token):
                    token = self.interrupt.token()
                self.busy = False
            elif not self._calls:  # is_ready may have promoted some
                self._wait_once()

    def _run_next(self) -> None:
        call = self._calls.popleft()
        assert self.dispatcher is not None  # noqa: S101  set before the first call
        self._set_busy()
        if isinstance(call, _Job):
            call.run()
        else:
            self.dispatcher.run(call, self.interrupt.token())
        self.busy = False

    def _set_busy(self) -> None:
        self.started += 1
        self.busy = True
        self._standby.wake()

    def wait(self, ready: Callable[[], bool]) -> None:
        """Waits for a running tool, and reads the lane meanwhile."""
        self.busy = False
        try:
            while not ready():
                self._wait_once()
        finally:
            self._set_busy()

    def wait_until(self, end: float, ready: Callable[[], bool]) -> None:
        """Does what wait does, up to a time. It returns at once while another thread reads."""
        if not self.read_lock.acquire(blocking=False):
            return
        self.busy, self.awaits_host = False, True
        try:
            while not ready() and (left := end - time.monotonic()) > 0:
                self.read(self._poller, left * 1000)
        finally:
            self.awaits_host = False
            self.read_lock.release()
            self._set_busy()

    def _wait_once(self) -> None:
        """Waits for the lane or the waker; may return without either."""
        if not self.read_lock.acquire(blocking=False):
            self._standby.request_read_lock()
            self._poller.wait(None, None)
            return
        try:
            self.read(self._poller, None)
        finally:
            self.read_lock.release()

    # For another thread that has the fast path's turn.

    def copy_descriptor(self) -> tuple[Reader | None, int]:
        """Gives the lane's reader and a copy of its descriptor; None and -1 if it can't now."""
        if not self.read_lock.acquire(blocking=False):  # its holder may close the descriptor
            return None, -1
        reader = self.reader
        try:
            return reader, -1 if reader is None else os.dup(reader.fileno())
        except OSError:
            return None, -1
        finally:
            self._release_read_lock()

    def read_in_turn(self, timeout: float | None) -> bool:
        """Reads once, after waiting for at most so many milliseconds; False if it hasn't read.

        Without a timeout the caller knows that there is something to read.
        """
        if not self.read_lock.acquire(blocking=False):
            return False
        try:
            reader = self.reader
            if reader is None or (timeout is not None and not self._await_host(reader, timeout)):
                return False
            self._step(reader)
            return True
        finally:
            self._release_read_lock()

    def _await_host(self, reader: Reader, timeout: float) -> bool:
        self.awaits_host = True
        try:
            return is_readable(reader, timeout)
        finally:
            self.awaits_host = False

    def _release_read_lock(self) -> None:
        self.read_lock.release()
        if not self.has_passed_turn():  # the main thread may wait for the lock
            self.waker.wake()

    # For the thread that holds read_lock.

    def read(self, poller: Poller, timeout: float | None) -> None:
        """Waits for the lane or the waker, and reads once."""
        while self._detached:
            self._detached.popleft().close()
        reader = self.reader
        if poller.wait(reader, timeout) and reader is not None:
            self._step(reader)

    def _step(self, reader: Reader) -> None:
        if not reader.step():
            with self._reader_lock:
                if self.reader is reader:
                    self.reader = None
            reader.close()


class _StandbyReader:
    """Reads the lane while the main thread is busy for long, and stops calls at their deadlines."""

    def __init__(self, runner: MainRunner) -> None:
        self._runner = runner
        self._waker = Waker()
        self._poller = Poller(self._waker)
        self._sleeping = False
        self.sleeps_until = math.inf
        """The end of its sleep; infinite while that isn't known."""

    def start(self) -> None:
        threading.Thread(target=self._run, name="lane-standby", daemon=True).start()

    def release_in_child(self) -> None:
        """Releases the waker's pipe in a forked child."""
        self._waker.release_in_child()

    def wake(self) -> None:
        """Wakes the thread if it sleeps; costs nothing while it ticks."""
        if self._sleeping:
            self._sleeping = False
            self._waker.wake()

    def request_read_lock(self) -> None:
        """Asks for read_lock; _take_over wakes the main thread when it has released it."""
        self._waker.wake()

    def _run(self) -> None:
        seen, idle = -1, 0
        while True:
            self._expire()
            started = self._runner.started
            idle = 0 if started != seen or self._busy_reading() else idle + 1
            if started == seen and self._busy_reading() and self._take_over():
                continue
            begun, seen = started - seen, started
            if idle < _IDLE_TICKS:
                self._poller.wait(None, self._tick(begun))
            else:
                self._sleep(started)

    def _tick(self, begun: int) -> int:
        """Gives the milliseconds to the next look, after so many calls have begun."""
        fast_path = self._runner.fast_path
        if self._runner.awaits_host or (fast_path is not None and fast_path.aside):
            return _SLOW_TICK
        if begun > _BUSY_CALLS and fast_path is not None and fast_path.slots == 1:
            return _BUSY_TICK
        return _TICK

    def _expire(self) -> float | None:
        """Stops overdue calls; gives the milliseconds to the next deadline."""
        dispatcher, fast_path = self._runner.dispatcher, self._runner.fast_path
        if dispatcher is None or fast_path is None:
            return None
        now = time.monotonic()
        dues = (fast_path.promote_overdue(now), dispatcher.expire(now))
        return min((left * 1000 + 1 for left in dues if left is not None), default=None)

    def _busy_reading(self) -> bool:
        """Tells whether the main thread doesn't read although there's a lane."""
        runner = self._runner
        return (runner.busy or runner.has_passed_turn()) and runner.reader is not None

    def _sleep(self, started: int) -> None:
        self._sleeping = True
        # A change before _sleeping was set is seen by the checks below; a later one calls wake().
        next_deadline = self._expire()
        if self._runner.started == started and not self._busy_reading():
            if next_deadline is not None:
                self.sleeps_until = time.monotonic() + next_deadline / 1000
            self._poller.wait(None, next_deadline)
            self.sleeps_until = math.inf
        self._sleeping = False

    def _take_over(self) -> bool:
        """Reads as long as the main thread is busy; False if the main thread holds read_lock."""
        runner = self._runner
        if not runner.read_lock.acquire(blocking=False):
            return False
        try:
            if runner.fast_path is not None and not runner.fast_path.promote_all(wait=False):
                return False  # no tool runs: the main thread only waits for a CPU
            while self._busy_reading():
                runner.read(self._poller, self._expire())
        finally:
            runner.read_lock.release()
            runner.waker.wake()
        return True
