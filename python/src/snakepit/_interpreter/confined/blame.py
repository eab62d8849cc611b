"""Finds the step of a pickle or an unpickle that kills its process or hangs.

A variable's own code runs in both, so it can do anything. The process that takes over after a
death shares this memory with the dead one, and leaves the fatal step out of the next attempt.
"""

from __future__ import annotations

import contextlib
import mmap
import signal
import zlib
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

STALL: float = 10.0
"""After so many seconds without progress, SIGALRM ends an attempt."""
MAX_ATTEMPTS: Final = 16
FATAL: Final = "its own code crashes or hangs when it's saved or loaded"

_ATTEMPTS, _STEP, _FATAL = 0, 1, 2
_NO_STEP: Final = 0
_STEP_BITS: Final = 32  # the higher bits tell the step's code


class Blame:
    """Is made before the forks whose attempts it follows. Steps are numbers other than 0."""

    def __init__(
        self, check: Callable[[], None] = lambda: None, *, is_suspect: bool = False
    ) -> None:
        """Begins without an attempt.

        Args:
            check: is called at each sign of progress, and may end the process.
            is_suspect: an attempt that this object doesn't know of has died.
        """
        self._check = check
        self._is_suspect = is_suspect
        self._cells = memoryview(mmap.mmap(-1, 8 * (_FATAL + MAX_ATTEMPTS))).cast("q")
        self._fatal: set[int] = set()
        self.is_first = True
        """No earlier attempt has died."""

    @contextlib.contextmanager
    def attempt(self) -> Iterator[None]:
        """Blames the last attempt's step, and watches the next attempt for a stall."""
        earlier = self._cells[_ATTEMPTS]
        self._cells[_FATAL + earlier] = self._cells[_STEP]
        self._cells[_ATTEMPTS], self._cells[_STEP] = earlier + 1, _NO_STEP
        self._fatal = set(self._cells[_FATAL:]) - {_NO_STEP}
        self.is_first = earlier == 0 and not self._is_suspect
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGALRM])
        self.progress()
        try:
            yield
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)

    def begin(self, step: int, stalls: float = 1, *, code: str = "") -> bool:
        """Notes a step; False if it has been fatal.

        Args:
            step: its number.
            stalls: it may take so many times STALL.
            code: names what it runs. Code that was fatal twice isn't run again, or a list of
                objects of one bad class would use up all attempts.
        """
        mark = zlib.crc32(code.encode(errors="replace")) >> 2
        step += mark << _STEP_BITS
        self._cells[_STEP] = step
        signal.setitimer(signal.ITIMER_REAL, STALL * stalls)
        is_bad_code = code and sum(fatal >> _STEP_BITS == mark for fatal in self._fatal) > 1
        return step not in self._fatal and not is_bad_code

    def progress(self) -> None:
        """Tells that the attempt doesn't hang."""
        self._check()
        signal.setitimer(signal.ITIMER_REAL, STALL)

    def has_met_death(self) -> bool:
        """Tells whether one of the attempts that this object has followed has died."""
        return self._cells[_ATTEMPTS] > 1

    def end_step(self) -> None:
        """Notes that no single step is to blame for a death from now on."""
        self.begin(_NO_STEP)
