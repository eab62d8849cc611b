"""Waiting until a lane has something to read or another thread calls wake."""

from __future__ import annotations

import contextlib
import os
import select
from typing import Protocol

from snakepit.plugin._descriptors import release_descriptors


class Reader(Protocol):
    """A lane that a polling thread reads."""

    def fileno(self) -> int:
        """The descriptor to wait for; -1 once it's closed."""
        ...

    def step(self) -> bool:
        """Reads and handles what has arrived, without blocking; False when the lane has ended."""
        ...

    def close(self) -> None:
        """Closes the descriptor."""
        ...


class LaneReading(Protocol):
    """Lets the thread that has the fast path's turn read the lane in the main thread's place."""

    reader: Reader | None

    def copy_descriptor(self) -> tuple[Reader | None, int]:
        """Gives the lane's reader and a copy of its descriptor; None and -1 if it can't now."""
        ...

    def read_in_turn(self, timeout: float | None) -> bool:
        """Reads once, after waiting for at most so many milliseconds; False if it hasn't read."""
        ...


def is_readable(reader: Reader, timeout: float) -> bool:
    """Waits for at most so many milliseconds until the lane has something to read."""
    poll = select.poll()
    poll.register(reader.fileno(), select.POLLIN)
    return bool(poll.poll(timeout))


class Waker:
    """Wakes a thread that polls, through a pipe."""

    def __init__(self) -> None:
        self.fd, self._write = os.pipe()
        os.set_blocking(self.fd, False)
        os.set_blocking(self._write, False)
        self._woken = False

    def wake(self) -> None:
        """Wakes the thread; from any thread. Repeated calls before clear() cost nothing."""
        if not self._woken:
            self._woken = True
            with contextlib.suppress(OSError):
                os.write(self._write, b"\0")

    def clear(self) -> None:
        """Resets the waker. The caller checks its condition after this, not before."""
        with contextlib.suppress(BlockingIOError):
            os.read(self.fd, 64)
        self._woken = False

    def close(self) -> None:
        """Closes the descriptors."""
        os.close(self.fd)
        os.close(self._write)

    def release_in_child(self) -> None:
        """Releases the pipe in a forked child, so that the child can't wake its parent."""
        release_descriptors((self.fd, self._write))


class Poller:
    """Polls one thread's waker, and the lane when asked to."""

    def __init__(self, waker: Waker) -> None:
        self._waker = waker
        self._alone = select.poll()
        self._alone.register(waker.fd, select.POLLIN)
        self._both = self._alone
        self._reader: Reader | None = None

    def wait(self, reader: Reader | None, timeout: float | None) -> bool:
        """Waits for at most so many milliseconds; True when the lane has something to read."""
        if reader is None:
            events = self._alone.poll(timeout)
        else:
            if reader is not self._reader:
                self._watch(reader)
            events = self._both.poll(timeout)
        readable = False
        for fd, _ in events:
            if fd == self._waker.fd:
                self._waker.clear()
            else:
                readable = True
        return readable

    def _watch(self, reader: Reader) -> None:
        self._reader = reader
        self._both = select.poll()
        self._both.register(self._waker.fd, select.POLLIN)
        if reader.fileno() >= 0:
            self._both.register(reader.fileno(), select.POLLIN)
