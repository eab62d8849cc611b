"""What a kernel and its forks must do about the descriptors that they share."""

from __future__ import annotations

import contextlib
import fcntl
import gc
import io
import os
import select
import stat
import sys
import termios
import weakref
from typing import TYPE_CHECKING, Final

from snakepit._sessions import descriptors
from snakepit._sessions.memory import mappings

if TYPE_CHECKING:
    from collections.abc import Iterable

    from snakepit._interpreter.fileids import Identity

_BUFFERED: Final = (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom)


class WriteBuffers:
    """Flushes the files that cells have left open. A fork would write their buffers again."""

    def __init__(self) -> None:
        """Begins without a file."""
        self._inodes: dict[int, int] = {}  # by descriptor
        self._files: list[weakref.ref[io.IOBase]] = []

    def expect_new_files(self) -> None:
        """Tells that a descriptor which was open may have got a file object, as by os.fdopen."""
        if self._inodes.keys() - {_descriptor(file()) for file in self._files}:
            self._inodes = {}

    def flush(self) -> dict[int, Identity]:
        """Searches the heap for file objects only if a file was opened or closed.

        Returns:
            What files_and_folders gives.
        """
        opened = files_and_folders()
        writable = {fd: inode for fd, (_, inode) in opened.items() if access(fd) != os.O_RDONLY}
        if writable != self._inodes or any(_descriptor(file()) is None for file in self._files):
            objects = gc.get_objects() if writable else []
            files = [found for found in objects if issubclass(type(found), _BUFFERED)]
            self._files = [weakref.ref(file) for file in files if _descriptor(file) in writable]
            self._inodes = writable
        for reference in self._files:
            file = reference()
            if file is not None:
                with contextlib.suppress(Exception):  # the cell that closes it gets the error
                    file.flush()
        return opened


def files_and_folders(standard: Iterable[int] = ()) -> dict[int, Identity]:
    """Gives the open regular files and folders by their descriptors. Both have a position.

    Args:
        standard: those of the descriptors 0 to 2 that count too.
    """
    kinds = stat.S_IFREG, stat.S_IFDIR
    found = descriptors.opened(standard)
    return {fd: (s.st_dev, s.st_ino) for fd, s in found if stat.S_IFMT(s.st_mode) in kinds}


def inodes(*, only_writable: bool) -> set[int]:
    """Gives those of the open files."""
    found = files_and_folders().items()
    return {inode for fd, (_, inode) in found if not only_writable or access(fd) != os.O_RDONLY}


def size_of_removed() -> int:
    """Adds up the blocks of the open files that have no name any more."""
    removed = (s for _, s in descriptors.opened() if stat.S_ISREG(s.st_mode) and not s.st_nlink)
    return sum({(s.st_dev, s.st_ino): 512 * s.st_blocks for s in removed}.values())


def unread() -> dict[tuple[int, int], int]:
    """Gives the bytes that wait in pipes and sockets, by descriptor and inode."""
    found = {}
    for fd, status in descriptors.opened():
        if stat.S_IFMT(status.st_mode) in (stat.S_IFIFO, stat.S_IFSOCK):
            with contextlib.suppress(OSError):
                count = fcntl.ioctl(fd, termios.FIONREAD, bytes(4))
                found[fd, status.st_ino] = int.from_bytes(count, sys.byteorder)
    return found


def mapped_inodes() -> set[int]:
    """Gives those of the files that may be mapped for writing."""
    try:
        return mappings.mapped_inodes()
    except PermissionError:  # Landlock hides the list from a kernel
        # Such a mapping needs a descriptor for both directions, and mmap and pyarrow keep theirs.
        return {inode for fd, (_, inode) in files_and_folders().items() if access(fd) == os.O_RDWR}


def seek_writers_to_end(file: os.stat_result) -> bool:
    """Keeps later writes from covering a file's content; False if it isn't open for writing."""
    fds = [fd for fd, found in files_and_folders().items() if found == (file.st_dev, file.st_ino)]
    for fd in fds:
        if access(fd) == os.O_WRONLY:
            os.lseek(fd, 0, os.SEEK_END)
    return any(access(fd) != os.O_RDONLY for fd in fds)


def unshare_positions(*, for_reading: bool = False) -> None:
    """Opens the files anew in a fork, so that its reads move no position of the kernel.

    The pickle of an opened image reads its file, for one.
    """
    for fd in files_and_folders():
        with contextlib.suppress(OSError):  # it's no file that cells could open
            flags = fcntl.fcntl(fd, fcntl.F_GETFL) & (os.O_ACCMODE | os.O_APPEND)
            position = os.lseek(fd, 0, os.SEEK_CUR)
            own = os.open(f"/proc/self/fd/{fd}", os.O_RDONLY if for_reading else flags)
            os.lseek(own, position, os.SEEK_SET)
            os.dup2(own, fd, inheritable=False)
            os.close(own)


def drop_pipes_to_children() -> None:
    """Lets a program that an earlier cell has started see the end of its input in a later cell.

    A rollback ends such programs, so a fork of the kernel never needs these pipes. One whose
    writer has ended stays, with what is still unread.
    """
    ends: dict[int, list[int]] = {}
    for fd, status in descriptors.opened():
        if stat.S_ISFIFO(status.st_mode):
            ends.setdefault(status.st_ino, []).append(fd)
    for number in (1, 2):  # copies of them stay too
        with contextlib.suppress(OSError):
            ends.pop(os.fstat(number).st_ino, None)
    single = [fds[0] for fds in ends.values() if len(fds) == 1]
    events = descriptors.events_of(single)
    for fd in (fd for fd in single if events.get(fd) != select.POLLHUP):
        null = os.open(os.devnull, os.O_RDWR)
        os.dup2(null, fd, inheritable=False)
        os.close(null)


def access(fd: int) -> int:
    """Gives O_RDONLY, O_WRONLY or O_RDWR."""
    try:
        return fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_ACCMODE
    except OSError:  # a thread has closed it
        return os.O_RDONLY


def _descriptor(file: io.IOBase | None) -> int | None:
    try:
        return None if file is None else file.fileno()
    except Exception:  # noqa: BLE001  it's closed, or wraps an object of a cell
        return None
