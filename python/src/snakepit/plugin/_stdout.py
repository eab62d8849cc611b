"""Reserves standard output for the handshake line. It imports little, so that it can run first."""

from __future__ import annotations

import errno
import io
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import TextIO

    from typing_extensions import Buffer

_handshake_fd: int | None = None
_claimed = False
_rewrite: Callable[[bytes], bytes] | None = None


def claim_stdout() -> None:
    """Takes standard output away from the program and keeps it for the handshake line.

    From now on everything that is printed goes to standard error, also from C code and child
    processes. So does what Python still has in its buffer. Call this before other imports; later
    calls do nothing.

    Printing never fails from now on. Output is lost when its reader is gone or the disk is full.
    """
    global _handshake_fd, _claimed  # noqa: PLW0603  the process has one standard output
    if _claimed:
        return
    _claimed = True
    try:
        os.fstat(2)
    except OSError:  # started without a standard error
        _redirect_to_null(2)
    try:
        _handshake_fd = os.dup(1)
    except OSError:  # started without a standard output: announce() says so
        _handshake_fd = None
    os.dup2(2, 1)
    # Line by line, as on a terminal: the process may end by os._exit.
    sys.stdout = _tolerant(sys.stdout, 1, "<stdout>")
    sys.stderr = _tolerant(sys.stderr, 2, "<stderr>")
    sys.__stdout__, sys.__stderr__ = sys.stdout, sys.stderr  # type: ignore[misc, assignment]


def rewrite_with(rewrite: Callable[[bytes], bytes] | None) -> None:
    """Passes what Python prints through a function, on the printing thread. None ends that."""
    global _rewrite  # noqa: PLW0603  as above
    _rewrite = rewrite


def _tolerant(stream: TextIO | None, fd: int, name: str) -> TextIO:
    """Makes a stream that replaces a standard one and never fails."""
    if stream is not None:
        try:
            if stream.fileno() != fd:
                return stream  # already replaced by the program
            stream.flush()
        except (OSError, ValueError):  # kept in memory, or already closed
            return stream
    raw = _TolerantFile(fd, "wb", closefd=False)
    raw.name = name
    encoding = stream.encoding if stream is not None else "utf-8"
    return io.TextIOWrapper(
        io.BufferedWriter(raw), encoding, "backslashreplace", line_buffering=True
    )


class _TolerantFile(io.FileIO):
    """A file whose writes succeed even when the reader is gone."""

    def write(self, data: Buffer, /) -> int:  # type: ignore[explicit-override]  # no typing here
        try:
            if _rewrite is None:
                return super().write(data)
            rest = memoryview(_rewrite(bytes(data)))
            while rest:
                written: int | None = super().write(rest)
                if written is None:  # a tool has made the descriptor non-blocking, and it's full
                    break
                rest = rest[written:]
        except OSError as e:
            if e.errno == errno.EBADF:
                raise  # the program has closed the descriptor itself
            if e.errno in {errno.EPIPE, errno.ECONNRESET}:
                # Permanently: else processes that a tool starts would die of SIGPIPE.
                _redirect_to_null(*(fd for fd in (1, 2) if _same(fd, self.fileno())))
        return memoryview(data).nbytes


def _same(one: int, other: int) -> bool:
    try:
        return os.path.samestat(os.fstat(one), os.fstat(other))
    except OSError:
        return False


def _redirect_to_null(*fds: int) -> None:
    """Redirects descriptors to /dev/null."""
    null = os.open(os.devnull, os.O_WRONLY)
    for fd in fds:
        os.dup2(null, fd)
        os.set_inheritable(fd, True)  # a descriptor that was closed may be null itself
    if null not in fds:
        os.close(null)


def reclaim() -> None:
    """Claims standard output again in a forked child that has new descriptors 0 to 2."""
    global _handshake_fd  # noqa: PLW0603  as above
    if _handshake_fd is not None:
        os.close(_handshake_fd)
    _handshake_fd = os.dup(1)
    os.dup2(2, 1)


def write_line(line: str) -> None:
    """Writes a line before the handshake line.

    Raises:
        OSError: as announce does.
    """
    if _handshake_fd is None:
        msg = "standard output is closed or was used already"
        raise OSError(msg)
    data = line.encode() + b"\n"
    while data:
        data = data[os.write(_handshake_fd, data) :]


def announce(line: str) -> None:
    """Writes the handshake line and closes the descriptor that was kept for it.

    Raises:
        OSError: the host is gone, or the process was started without a standard output.
    """
    global _handshake_fd
    try:
        write_line(line)
    finally:
        fd, _handshake_fd = _handshake_fd, None
        if fd is not None:
            os.close(fd)
