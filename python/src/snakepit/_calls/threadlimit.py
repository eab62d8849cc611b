"""What callers are told when the worker's limits allow no further thread or process."""

from __future__ import annotations

import traceback
from typing import Final

from snakepit import errors

HINT: Final = (
    "end threads or child processes that tools have left, or raise limit_processes or limit_memory"
)
# The functions in which subprocess and multiprocessing fork.
_FORKING: Final = frozenset({"_execute_child", "_posix_spawn", "_launch"})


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
