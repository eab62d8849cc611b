"""Reads what the confined processes write to descriptors 1 and 2, and bounds it."""

from __future__ import annotations

import codecs
import os
import select
from typing import TYPE_CHECKING, Final, Literal

if TYPE_CHECKING:
    from collections.abc import Iterable

DEFAULT_LIMIT: Final = 64 << 10
MAX_STREAMED: Final = 8 << 20

_READ: Final = 1 << 16
# A pipe holds at most 1 MiB, so this many reads get all that was written before they began.
_READS_TO_EMPTY: Final = 17


class Output:
    """One of the two pipes, and what has come through it since the last cell's end."""

    def __init__(self, name: Literal["stdout", "stderr"], fd: int) -> None:
        """Takes the reading end."""
        os.set_blocking(fd, False)
        self.name: Final = name
        self.fd = fd
        self.is_open = True
        self.limit = DEFAULT_LIMIT
        """How many bytes the result has: half from the beginning, and half from the end."""
        self.max_streamed = MAX_STREAMED
        """How many bytes the chunks of a cell have."""
        self.clear()

    def clear(self) -> None:
        """Forgets what has been read."""
        self._head = bytearray()
        self._tail = bytearray()
        self.size = 0
        self._unsent = bytearray()
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")

    def read(self) -> bool:
        """Reads once, without waiting; False if nothing was there."""
        try:
            data = os.read(self.fd, _READ)
        except BlockingIOError:
            return False
        self.is_open = bool(data)
        self.add(data)
        return self.is_open

    def add(self, data: bytes, left_out: int = 0) -> None:
        """Takes the next output, or what untold has given."""
        self._unsent += data[: max(self.max_streamed - self.size, 0)]
        self.size += len(data) + left_out
        room = self.limit // 2 - len(self._head)
        self._head += data[:room]
        self._tail += data[room:]
        del self._tail[: -(self.limit // 2)]

    def drain(self) -> None:
        """Reads what is in the pipe. It ends also if a process goes on writing."""
        for _ in range(_READS_TO_EMPTY):
            if not self.read():
                return

    def next_chunk(self) -> str:
        """Takes the next text for a caller that streams; empty if there is none."""
        text = self._decoder.decode(self._unsent[:_READ])
        del self._unsent[:_READ]
        return text

    def left_out(self) -> int:
        """Counts the bytes that text lacks."""
        return self.size - len(self._head) - len(self._tail)

    def untold(self) -> tuple[bytes, int]:
        """Gives the bytes that text has, and how many it lacks."""
        return bytes(self._head + self._tail), self.left_out()

    def not_streamed(self) -> int:
        """Counts the bytes that the chunks lack."""
        return max(self.size - self.max_streamed, 0)

    def text(self, start: int = 0, end: int | None = None) -> str:
        """Gives the text for the result, or its part between two offsets."""
        end = self.size if end is None else end
        gap_start, gap_end = len(self._head), self.size - len(self._tail)
        has_gap = self.left_out() and start <= gap_start < end
        gap = f"\n[… {self.left_out()} bytes left out …]\n" if has_gap else ""
        tail = self._tail[max(start - gap_end, 0) : max(end - gap_end, 0)]
        return (self._head[start:end] + gap.encode() + tail).decode(errors="replace")


def await_output(outputs: Iterable[Output]) -> None:
    """Waits until a pipe has something to read, or has ended."""
    poll = select.poll()
    for output in outputs:
        if output.is_open:
            poll.register(output.fd, select.POLLIN)
    poll.poll()
