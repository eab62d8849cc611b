"""Calls code that may wait for ever for a thread that this forked process lacks."""

from __future__ import annotations

import threading
from concurrent.futures import Future, wait
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, TypeVar

from snakepit._interpreter.confined import background

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")

_INTERVAL: Final = 0.01
# A thread that waits for a pool of threads uses less CPU time between two looks; in nanoseconds.
_IDLE: Final = 500_000
# Each thread takes a part of limit_memory.
_MAX_STALLED: Final = 8


@dataclass(slots=True)
class Caller:
    """Leaves the thread of a stalled call behind, so it's for processes that end soon."""

    looks: int
    """A call has stalled if it's idle at so many looks in a row. They are counted instead of
    seconds, since a busy machine delays the looking thread too."""
    stalled: int = 0

    def has_given_up(self) -> bool:
        """Tells whether too many calls have stalled for a further one."""
        return self.stalled == _MAX_STALLED

    def call(self, function: Callable[[], T]) -> T | None:
        """Gives the function's result, or None if this call or too many earlier ones stall."""
        if self.has_given_up():
            return None
        future = _watch(function, self.looks)
        if future.done():
            return future.result()
        self.stalled += 1
        return None


def _watch(function: Callable[[], T], looks: int) -> Future[T]:
    future: Future[T] = Future()
    threading.Thread(target=_run, args=(function, future), daemon=True).start()
    used, idle_looks = background.time_of_other_threads()[0], 0
    while not wait([future], _INTERVAL).done:
        before, used = used, background.time_of_other_threads()[0]
        idle_looks = idle_looks + 1 if used - before < _IDLE else 0
        if idle_looks == looks:
            break
    return future


def _run(function: Callable[[], T], future: Future[T]) -> None:
    try:
        future.set_result(function())
    except BaseException as e:  # noqa: BLE001  the caller raises it
        future.set_exception(e)
