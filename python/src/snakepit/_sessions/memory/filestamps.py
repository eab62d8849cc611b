"""Tells the files of which each later change will show in their ctime.

A write through a mapping sets the times only when it first touches a page, and on tmpfs not even
then. A long write sets them only when it begins, and two writes within a tick get the same time. So
a file is *settled* if its file system is known to stamp such writes, its ctime is older than a
tick, and no process has it open or mapped for writing.
"""

from __future__ import annotations

import ctypes
import fcntl
import os
import resource
import signal
import sys
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

from snakepit._sessions import descriptors
from snakepit._sessions.memory.accesstimes import open_unrecorded
from snakepit._sessions.memory.mappings import mapped_inodes

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._sessions.memory.filechunks import Source

# Two writes within one tick of the kernel's clock give a file the same time; in nanoseconds.
TICK: Final = 10_000_000
_SECOND: Final = 1_000_000_000
# ext4, XFS and Btrfs. An overlay hides both its upper file system and the mappings of its files.
_STAMPING: Final = (0xEF53, 0x58465342, 0x9123683E)
_F_SETSIG, _F_SETLEASE = 10, 1024
# Reading so many bytes is quicker than finding out that they have settled.
_MIN_BYTES: Final = 256 << 10
_BYTES_FOR_OPEN: Final = 16 << 10


class Writers(NamedTuple):
    """What is known of a folder's writers in a sandbox, where the kernel can't be asked."""

    at: int
    """The time at which that held, or an earlier one; in nanoseconds."""
    find: Callable[[], set[int] | None]
    """Gives the inodes that are open or mapped for writing, or None if any file may be."""


def own_writers() -> set[int] | None:
    """Gives the inodes that this process has open or mapped for writing; None if that's hidden."""
    try:
        opened = {
            status.st_ino
            for fd, status in descriptors.opened((0, 1, 2))
            if fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_ACCMODE != os.O_RDONLY
        }
        return opened | mapped_inodes()
    except OSError:
        return None


def writers_of_worker() -> set[int] | None:
    """Gives None if the worker has had a child, since that may have left any process behind."""
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        has_reaped = resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt > 0
        if not has_reaped and signal.getsignal(signal.SIGCHLD) != signal.SIG_IGN:
            return own_writers()
    return None


def settled(folder: bytes, sources: list[Source], writers: Writers) -> set[Source]:
    """Chooses among some files of a folder. It must precede the reading of their content."""
    old = [source for source in sources if _is_old(source.changed, writers.at)]
    if sum(source.size + _BYTES_FOR_OPEN for source in old) < _MIN_BYTES:
        return set()
    device, find = _stamping_device(folder), cache(writers.find)
    return {source for source in old if source.device == device and _has_no_writer(source, find)}


def _is_old(changed: int, now: int) -> bool:
    has_whole_seconds = changed % _SECOND == 0
    return changed + 2 * TICK + has_whole_seconds * _SECOND < now


def _stamping_device(folder: bytes) -> int | None:
    if sys.platform != "linux":
        return None
    found = (ctypes.c_ulong * 32)()  # room for a struct statfs, which begins with the type
    if ctypes.CDLL(None).statfs(folder, found) != 0 or found[0] not in _STAMPING:
        return None
    return os.stat(folder).st_dev  # noqa: PTH116  it's bytes


def _has_no_writer(source: Source, find: Callable[[], set[int] | None]) -> bool:
    try:
        _try_lease(source.path)
    except PermissionError:
        inodes = find()
        return inodes is not None and source.inode not in inodes
    except OSError:
        return False
    return True


def _try_lease(path: bytes) -> None:
    """Linux refuses a read lease while any process has the file open or mapped for writing."""
    descriptor = open_unrecorded(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        fcntl.fcntl(descriptor, _F_SETSIG, signal.SIGURG)  # a writer's SIGIO would kill us
        fcntl.fcntl(descriptor, _F_SETLEASE, fcntl.F_RDLCK)
        fcntl.fcntl(descriptor, _F_SETLEASE, fcntl.F_UNLCK)  # a fork may share the descriptor
    finally:
        os.close(descriptor)
