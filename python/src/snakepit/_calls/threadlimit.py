"""What the worker does and says when its limits allow no further thread or process."""

from __future__ import annotations

import threading
import time
import traceback
from typing import TYPE_CHECKING, Final

from snakepit import errors

if TYPE_CHECKING:
    from collections.abc import Callable

HINT: Final = (
    "end threads or child processes that tools have left, or raise limit_processes or limit_memory"
)
# The functions in which subprocess and multiprocessing fork.
_FORKING: Final = frozenset({"_execute_child", "_posix_spawn", "_launch"})
# The seconds between two attempts to start a thread, while the limits allow none.
_FIRST_PAUSE: Final = 0.05
_LONGEST_PAUSE: Final = 2.0


class Starter:
    """Starts threads, and says when to try again after a failure. Its owner's lock guards it.

    In Python 3.11 each failed start leaks, so attempts must be rare after one.
    """

    def __init__(self) -> None:
        self._pause = self._retry_at = 0.0

    def start(self, target: Callable[[], None], name: str) -> threading.Thread | None:
        """Gives a running daemon thread; None if the limits allow none."""
        thread = threading.Thread(target=target, name=name, daemon=True)
        try:
            thread.start()
        except RuntimeError:
            self._pause = min(2 * self._pause or _FIRST_PAUSE, _LONGEST_PAUSE)
            self._retry_at = time.monotonic() + self._pause
            return None
        self._pause = 0.0
        return thread

    def has_failed(self) -> bool:
        """Tells whether the last start has failed."""
        return self._pause > 0

    def is_pausing(self) -> bool:
        """Tells whether it's too early for another attempt."""
        return self.has_failed() and time.monotonic() < self._retry_at


def refusal(work: str) -> errors.Error:
    """Makes the error of some work that hasn't begun."""
    return errors.make("worker_busy", f"the worker can't start a thread for {work}", hint=HINT)


def is_cause_of(raised: BaseException) -> bool:
    """Tells whether an exception is that of a thread or a program that couldn't start."""
    if type(raised) is RuntimeError:
        return any(type(text) is str and text == "can't start new thread" for text in raised.args)
    if type(raised) is not BlockingIOError:
        return False
    functions = [frame.f_code.co_name for frame, _ in traceback.walk_tb(raised.__traceback__)]
    return bool(functions) and functions[-1] in _FORKING
