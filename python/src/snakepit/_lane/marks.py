"""The file in which a worker marks the calls that it begins, in any order."""

from __future__ import annotations

import os
import threading
import weakref
from typing import Final

_CELL: Final = 8


class Marks:
    """Writes the numbers of revocable calls. The host seals the file to revoke all others.

    The kernel refuses a write after the seal, so a call either has its mark or never runs here.
    """

    def __init__(self, fd: int) -> None:
        """Keeps a copy of the descriptor until its own last reference is gone."""
        self._lock = threading.Lock()
        self._cells = [0] * (os.fstat(fd).st_size // _CELL)  # guarded by the lock
        self._fd = os.dup(fd)
        weakref.finalize(self, os.close, self._fd).atexit = False

    def claim(self, number: int) -> bool:
        """Tells whether a call may begin; from any thread."""
        cell = number // 2 % len(self._cells)
        with self._lock:
            # A lower number in the cell would tell the host that the higher one hasn't begun.
            highest = self._cells[cell] = max(self._cells[cell], number)
            try:
                return os.pwrite(self._fd, highest.to_bytes(_CELL), cell * _CELL) == _CELL
            except OSError:
                return False
