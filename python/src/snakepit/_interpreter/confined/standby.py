"""The standby: a fork of the kernel that waits with the variables from before the next cell."""

from __future__ import annotations

import contextlib
import os
import random
import socket
import stat
import sys
import threading
from pathlib import Path
from typing import Final

from snakepit._interpreter import packets
from snakepit._interpreter.confined import processes, supervisor

_NO_THREADS, _NEEDLESS_THREADS, _NEEDED_THREADS = b"0", b"1", b"2"
# After a fork the first two work without their threads, and the others wait for theirs for ever.
_FORK_WELL: Final = ("pyarrow", "duckdb")
_FORK_BADLY: Final = ("polars", "torch", "tensorflow", "jax", "onnxruntime", "numba", "tokenizers")
# The search for open descriptors ends after so many closed ones in a row.
_GAP: Final = 32


class Standby:
    """A kernel's handle of its standby. In a standby that takes over, renew returns."""

    def __init__(self, control: socket.socket, line: socket.socket) -> None:
        """Takes the kernel's sockets to the worker and to the supervisor."""
        self.control = control
        """Has the worker's requests. A standby gets a new one when it takes over."""
        self._line = line
        self.had_threads = False
        """The kernel before this one had threads, which are gone here."""
        self.misses_threads = False
        """A library may wait for those."""
        self._pid = 0
        self._is_current = False

    def renew(self) -> None:
        """Replaces the standby by a fork of this moment. If no fork succeeds, the old one stays."""
        self._is_current = False
        with contextlib.suppress(OSError):
            while processes.IS_LINUX and not self._is_current:
                self._fork()

    def ensure(self) -> None:
        """Renews a standby that has died, or that the last attempt couldn't replace."""
        if not (self._is_current and processes.is_running_child(self._pid)):
            self.renew()

    def become_writer(self) -> None:
        """Leaves the kernel's sockets and pipes in a child that is to outlive a rollback."""
        packets.send(self._line, supervisor.WRITER + os.getpid().to_bytes(3))
        self._line.close()
        self.control.close()
        _drop_pipes_to_children()
        null = os.open(os.devnull, os.O_WRONLY)
        for number in (1, 2):
            os.dup2(null, number)

    def _fork(self) -> None:
        ours, theirs = socket.socketpair()
        with ours, theirs:
            state = random.getstate()
            has_python_threads = threading.active_count() > 1
            pid = processes.fork_group()
            if pid == 0:
                ours.close()
                self._wait(theirs)
                random.setstate(state)  # Python seeds it anew in each fork
                return
            packets.send(ours, _NEEDED_THREADS if has_python_threads else _native_threads())
            packets.send(self._line, supervisor.STANDBY + pid.to_bytes(3), ours.fileno())
        old, self._pid, self._is_current = self._pid, pid, True
        if old:  # it exits once the supervisor has the new one; a cell's os.wait mustn't see that
            with contextlib.suppress(ChildProcessError):
                os.waitpid(old, 0)

    def _wait(self, link: socket.socket) -> None:
        """Returns when the supervisor makes this process the kernel, and exits otherwise."""
        try:
            link.settimeout(None)  # a cell may have set a default
            self.control.close()
            _drop_pipes_to_children()
            threads, _ = packets.receive(link)
            _, (control,) = packets.receive(link)
        except BaseException:  # noqa: BLE001  the socket has ended
            os._exit(0)
        processes.end_with_parent()
        self.control = socket.socket(fileno=control)
        self.control.settimeout(None)
        self.had_threads = threads != _NO_THREADS
        self.misses_threads = threads == _NEEDED_THREADS
        self._pid = 0


def _native_threads() -> bytes:
    """Judges the threads that have outlasted a fork, at which OpenBLAS ends its own."""
    try:
        has_threads = Path("/proc/self/task").stat().st_nlink > 3  # two, and one for each thread
    except OSError:
        has_threads = True
    if not has_threads:
        return _NO_THREADS
    loaded = sys.modules.keys()
    has_openmp = "sklearn" in loaded and os.environ.get("OMP_NUM_THREADS") != "1"
    if has_openmp or not loaded.isdisjoint(_FORK_BADLY) or loaded.isdisjoint(_FORK_WELL):
        return _NEEDED_THREADS
    return _NEEDLESS_THREADS


def _drop_pipes_to_children() -> None:
    """Lets a program that an earlier cell has started see the end of its input in a later cell.

    A rollback ends such programs, so the standby never needs these pipes.
    """
    ends: dict[int, list[int]] = {}
    fd = last_open = 2
    while fd < last_open + _GAP:
        fd += 1
        with contextlib.suppress(OSError):
            found = os.fstat(fd)
            last_open = fd
            if stat.S_ISFIFO(found.st_mode):
                ends.setdefault(found.st_ino, []).append(fd)
    for number in (1, 2):  # copies of them stay too
        with contextlib.suppress(OSError):
            ends.pop(os.fstat(number).st_ino, None)
    for fd in (fds[0] for fds in ends.values() if len(fds) == 1):
        null = os.open(os.devnull, os.O_RDWR)
        os.dup2(null, fd, inheritable=False)
        os.close(null)
