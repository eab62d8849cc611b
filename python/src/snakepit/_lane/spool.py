"""The send buffer of a local lane, which the host can read. proto/LANE.md has the rules.

A write to the socket, and the host's waking up, cost more than all else in a small call. So frames
that follow each other closely are sent together. They don't depend on the worker for that: when a
tool runs long, holds the interpreter's lock or crashes, the host takes them from this buffer.
"""

from __future__ import annotations

import threading
from time import monotonic
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable

FEATURE: Final = "spool"
SIZE: Final = 32 << 10

# The cells, as indexes of 64-bit words, and the offset of the bytes behind them.
_WINDOW: Final = 0
_CLAIMED: Final = 1
_WATCHED: Final = 8
_REVOKED: Final = 9
_DATA: Final = 128
_ROOM: Final = SIZE - _DATA
_LENGTH_BITS: Final = 16
_WORD: Final = 1 << 64

# For so many seconds after a write, further frames are gathered.
_BURST: Final = 0.0003


class Spool:
    """Gathers frames for a socket. One thread at a time sends; any may call expect_burst."""

    def __init__(self, memory: memoryview, write: Callable[[bytes], bool]) -> None:
        """Gathers nothing yet.

        Args:
            memory: the host's file.
            write: writes to the socket, as LocalCarrier.send does.
        """
        self._cells = memory[:_DATA].cast("Q")
        self._data = memory[_DATA:]
        self._write = write
        self._start = 0  # the bytes that were written, shifted as in the window
        self._length = 0
        self._burst_end = 0.0

    def send(self, data: bytes) -> bool:
        """Writes the gathered frames and then these; False: the socket takes no more for now."""
        if self._length:
            data = self._data[: self._length].tobytes() + data
        self._start = (self._start + (len(data) << _LENGTH_BITS)) % _WORD
        self._length, self._burst_end = 0, 0.0
        return self._write(data)

    def send_soon(self, frame: bytes) -> bool:
        """Does what send does, for a frame that others are likely to follow at once."""
        before, cells = self._length, self._cells
        length = before + len(frame)
        if length > _ROOM or monotonic() > self._burst_end:
            return self._begin_burst(frame)
        if not before:  # the host may be copying the bytes that were here
            cells[_WINDOW] = self._start
        self._data[before:length] = frame
        cells[_WINDOW] = self._start + length
        self._length = length
        if cells[_WATCHED]:  # read last: a host that ends its watch then looks once more
            return True
        cells[_WATCHED] = 1
        return self._begin_burst(b"")  # the write wakes the host, which then reads the cell

    def expect_burst(self) -> None:
        """Gathers the frames that follow at once, although none was written just now."""
        self._burst_end = monotonic() + _BURST

    def _begin_burst(self, frame: bytes) -> bool:
        has_room = self.send(frame)
        self._burst_end = monotonic() + _BURST
        return has_room


class SpoolClaims:
    """Does what Claims does, by two cells of the spool instead of a system call.

    The worker writes its cell and then reads the host's, and the host does the reverse. So at least
    one of them sees what the other has written.
    """

    def __init__(self, memory: memoryview) -> None:
        """Takes the host's file."""
        self._cells = memory[:_DATA].cast("Q")
        self._fence = threading.Lock()
        self._last = 0

    def claim(self, number: int) -> bool:
        """Tells whether a call may begin. Calls are claimed in their order, one at a time."""
        if number <= self._last:
            return False
        self._cells[_CLAIMED] = self._last = number
        # Taking a lock is an atomic instruction, which keeps the read behind the write.
        self._fence.acquire()
        self._fence.release()
        return number > self._cells[_REVOKED]
