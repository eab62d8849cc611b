"""The standard output and error of cells."""

from __future__ import annotations

import contextlib
import io
import sys
from typing import Any

from typing_extensions import override

from snakepit._interpreter.confined import processes


def replace() -> None:
    """Makes both streams unbuffered."""
    sys.stdout, sys.stderr = _unbuffered(1), _unbuffered(2)
    vars(sys).update(__stdout__=sys.stdout, __stderr__=sys.stderr)


def reopen() -> None:
    """Replaces the streams that an earlier cell has closed or detached."""
    for fd, name in enumerate(("stdout", "stderr"), 1):
        for attribute in (name, f"__{name}__"):
            if _is_unusable(getattr(sys, attribute, None)):
                setattr(sys, attribute, _unbuffered(fd))


def flush() -> None:
    """Writes what a cell's own streams and those of C still hold."""
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(Exception):  # the cell may have replaced it
            stream.flush()
    processes.libc.fflush(None)


class _Unclosable(io.FileIO):
    """Stays open for later cells, and for the loggers and libraries that hold it."""

    @override
    def close(self) -> None:
        pass

    @override
    def write(self, data: Any, /) -> int:
        """Goes on after a write that a signal has cut short, which a text stream wouldn't."""
        rest = memoryview(data)
        size = rest.nbytes
        written = super().write(rest) or 0
        while 0 < written < size:
            more = super().write(rest.cast("B")[written:])
            if not more:  # the cell has made the descriptor non-blocking
                break
            written += more
        return written


def _unbuffered(fd: int) -> io.TextIOWrapper:
    """Makes a stream that loses nothing in a crash, and has no lock for a fork to find taken."""
    file = _Unclosable(fd, "w", closefd=False)
    return io.TextIOWrapper(file, "utf-8", "backslashreplace", write_through=True)


def _is_unusable(stream: object) -> bool:
    try:
        return bool(getattr(stream, "closed", False))
    except ValueError:  # its buffer is detached
        return True
