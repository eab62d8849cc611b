"""What the Context of a batch's run asks of the run."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Any, NoReturn

from snakepit import errors
from snakepit._calls import wire
from snakepit._calls.call import in_loop
from snakepit._calls.threads import Threads

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from pathlib import Path

    from snakepit._api.children import Children
    from snakepit._calls.call import Call
    from snakepit._calls.interrupt import Token
    from snakepit._sessions.state import State


class BatchPort:
    """The Port of one run. Its folder and its processes end with the run, not with any call."""

    # A batch has no session, and so no state.
    live_state: State | None = None
    ended = False

    def __init__(self, calls: Callable[[], list[Call]], token: Token) -> None:
        """Makes nothing yet.

        Args:
            calls: lists the calls that are still in the run.
            token: interrupts the run.
        """
        # Workers without batches start without these.
        from snakepit._api.children import Children  # noqa: PLC0415
        from snakepit._calls.scratch import Scratch  # noqa: PLC0415

        self._calls = calls
        self._token = token
        self._children = Children(self)
        self._scratch = Scratch()
        self._threads_lock = threading.Lock()
        self._threads: Threads | None = None
        self.has_failed = False
        """A thread of ``ctx.thread`` has raised."""
        self.reason: str | None = None
        """Why the run is being stopped; None while it may go on."""

    def stop(self, reason: str) -> None:
        """Notes that the run's last call is being stopped."""
        self.reason = reason
        self._children.end()

    def end(self) -> None:
        """Ends the run's threads and processes, and removes its folder."""
        if self._threads is not None:
            self._threads.end(stopped=self.reason is not None)
        self._children.end()
        self._scratch.remove()

    def tempdir(self) -> Path:
        """Gives the folder that is removed at the run's end."""
        with self._token:
            return self._scratch.path()

    def children(self) -> Children:
        """Gives the processes that end with the run."""
        return self._children

    def threads(self) -> Threads:
        """Gives the threads that the run has started."""
        with self._token, self._threads_lock:
            if self._threads is None:
                calls = self._calls()
                self._threads = Threads(
                    calls[0].tool.name if calls else "", self._token, self._fail
                )
                if not calls:  # the run has ended
                    self._threads.end(stopped=False)
            return self._threads

    def _fail(self, failure: BaseException) -> bool:
        """Fails all calls because a thread has raised; False if the run is being stopped."""
        if self.reason is not None:
            return False
        self.has_failed = True
        for call in self._calls():
            call.fail(wire.own_copy(failure))
        return True

    def check_running(self) -> None:
        """Raises Cancelled if the run is being stopped."""
        self.raise_if_stopped()

    def raise_if_stopped(self) -> None:
        """Raises Cancelled if the run is being stopped. No interrupt follows it."""
        if self.reason is not None:
            self._token.spend()
            raise errors.Cancelled(self.reason)

    def mask_interrupt(self) -> Token:
        """Keeps the run's interrupt away while the SDK works for it."""
        return self._token

    def report(self, done: float, total: float, message: str) -> None:
        """Reports progress to all callers."""
        with self._token:
            for call in self._calls():
                call.report(done, total, message)

    def in_loop(self) -> bool:
        """Tells whether this thread runs an event loop."""
        return in_loop()

    def ask(self, tool: str, arguments: Mapping[str, object]) -> Any:
        """Refuses: a host tool runs for one caller."""
        del arguments
        _refuse(f"call the host tool {tool!r}")

    ask_async = ask

    def next_input(self) -> Any:
        """Refuses: chunks come from one caller."""
        _refuse("read chunks")

    next_input_async = next_input


def _refuse(what: str) -> NoReturn:
    msg = f"a batch serves several callers, so it can't {what}: use a tool without batch"
    raise RuntimeError(msg)
