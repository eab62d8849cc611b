"""The threads that ``ctx.thread`` starts for one call, or one run of a batch. They end with it."""

from __future__ import annotations

import contextvars
import logging
import threading
import time
from typing import TYPE_CHECKING, Final

from typing_extensions import override

from snakepit import errors
from snakepit._calls import failures, interrupt

if TYPE_CHECKING:
    from collections.abc import Callable

_LAST_STEPS: Final = 0.2
"""The seconds that threads get after their tool has returned. A producer that closes its queue in a
``finally`` raises only after that, and its exception must still fail the call."""
_BLOCKED: Final = 0.1
"""A thread that uses no CPU time for this many seconds is blocked."""


class Threads:
    """Starts and ends the threads of a tool's run."""

    def __init__(
        self, tool: str, token: interrupt.Token | None, fail: Callable[[BaseException], bool]
    ) -> None:
        """Starts nothing yet.

        Args:
            tool: the tool's name, for the log.
            token: interrupts the tool; None if it's ``async def``.
            fail: stops the run with a thread's exception. It returns False if the run was being
                stopped already.
        """
        self._tool = tool
        self._token = token
        self._fail = fail
        self._lock = threading.Lock()
        # Guarded by the lock.
        self._own: set[_Thread] = set()
        self._closed = False
        self._ended = False

    def start(self, work: Callable[[], object], name: str) -> threading.Thread:
        """Runs work in a new thread, with a copy of the context variables.

        Raises:
            CallCancelledError: the run has ended.
        """
        interrupt.prepare_threads()
        thread = _Thread(work, f"{self._tool}: {name}", self._finish)
        with self._token or interrupt.NO_TOOL, self._lock:
            if self._closed:
                raise errors.CallCancelledError("the call has ended, and its context with it")
            if self._token is not None:
                self._token.end_waits()
            thread.start()
            self._own.add(thread)
        return thread

    def are_running(self) -> bool:
        """Tells whether end may have to wait."""
        return bool(self._own)

    def end(self, *, stopped: bool) -> None:
        """Ends the threads after the tool's end.

        It waits while a thread computes, so that no other call gets the slot and the model
        meanwhile. A blocked thread gets its interrupt when it wakes.
        """
        with self._lock:
            if self._closed:
                return
            self._closed = True
            own = list(self._own)
        patience = time.monotonic() + (0 if stopped else _LAST_STEPS)
        for thread in own:
            thread.join(patience - time.monotonic())
            thread.token.request("cancelled")
        _wait_while_computing(own)
        with self._lock:
            self._ended = True

    def _finish(self, thread: _Thread, failure: BaseException | None) -> None:
        """Runs in a thread as its last step."""
        with self._lock:
            self._own.discard(thread)
            if failure is None or issubclass(type(failure), errors.Cancelled):
                return
            fails_run = not self._ended and self._fail(failure)
        if not fails_run:
            text = "the thread %r has raised after the end of its call"
            logging.getLogger("snakepit").warning(text, thread.name, exc_info=failure)
        elif self._token is not None:  # also if it's cooperative: it may wait for this thread
            self._token.request("cancelled")
            while not self._closed and self._token.resend():
                time.sleep(0.01)


class _Thread(threading.Thread):
    """A thread that can be interrupted as a tool can."""

    def __init__(
        self,
        work: Callable[[], object],
        name: str,
        finish: Callable[[_Thread, BaseException | None], None],
    ) -> None:
        super().__init__(name=name, daemon=True)
        self.token = interrupt.Token(lambda: False)  # run binds it to the thread
        self._work = work
        self._variables = contextvars.copy_context()
        self._on_end = finish
        self._done = threading.Event()
        self._clock: int | None = None

    @override
    def run(self) -> None:
        if hasattr(time, "pthread_getcpuclockid"):
            self._clock = time.pthread_getcpuclockid(threading.get_ident())
        self.token.bind_helper()
        try:
            _, failure = self._variables.run(interrupt.run, self.token, self._work)
            self._variables.run(self._on_end, self, failure)
            if failure is not None:
                failures.clear_own_frames(failure)
            del failure  # its frames lead back to this one
        finally:
            del self._work  # its arguments may be large
            self._done.set()

    @override
    def join(self, timeout: float | None = None) -> None:
        """Waits on an event, which an interrupt can end in any thread."""
        if self._done.wait(timeout):
            super().join()

    def cpu_time(self) -> int:
        """Gives a number that grows while the thread computes; always, without its own clock."""
        try:
            return time.clock_gettime_ns(self._clock or time.CLOCK_MONOTONIC)
        except OSError:  # it has ended
            return 0


def _wait_while_computing(threads: list[_Thread]) -> None:
    while threads:
        before = {thread: thread.cpu_time() for thread in threads}
        until = time.monotonic() + _BLOCKED
        for thread in threads:
            thread.join(until - time.monotonic())
        threads = [thread for thread in threads if thread.is_alive()]
        if all(thread.cpu_time() == before[thread] for thread in threads):
            return
