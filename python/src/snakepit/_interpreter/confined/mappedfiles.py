"""Finds out which file a mapping has, where the sandbox hides the list of mappings.

It closes descriptors for a moment and keeps its answers, so only the short-lived writer of a
checkpoint may use it, which has one thread.
"""

from __future__ import annotations

import errno
import functools
import os
from typing import TYPE_CHECKING, Final

from snakepit._interpreter.confined import openfiles

if TYPE_CHECKING:
    import mmap
    from pathlib import Path

    from snakepit._interpreter.fileids import Identity

_STANDARD: Final = (0, 1, 2)  # a mapping gets one of them if a cell has closed it
_open_files: Final = functools.cache(openfiles.files_and_folders)


@functools.cache
def is_mapping_of(mapping: mmap.mmap, path: Path) -> bool:
    """Tells whether the path still leads to the file that was mapped."""
    status = path.stat()
    of_file, others = _descriptors_of((status.st_dev, status.st_ino))
    return _claim(mapping, of_file) if len(of_file) <= len(others) else not _claim(mapping, others)


@functools.cache
def _descriptors_of(file: Identity) -> tuple[list[int], list[int]]:
    """Gives those of a file, and all others."""
    opened = _open_files()
    others = [fd for fd in opened if opened[fd] != file]
    return [fd for fd in opened if opened[fd] == file], [*others, *_STANDARD]


def _claim(mapping: mmap.mmap, fds: list[int]) -> bool:
    """Removes a mapping's descriptor, which the next one needn't try; False if it isn't there."""
    own = next((fd for fd in fds if _is_own(mapping, fd)), None)
    if own is not None:
        fds.remove(own)
    return own is not None


def _is_own(mapping: mmap.mmap, fd: int) -> bool:
    """A mapping tells neither its file nor its descriptor. But size fails while that is closed."""
    try:
        spare = os.dup(fd)
    except OSError as e:
        if e.errno != errno.EBADF:
            raise
        return False  # a pickle has closed it, as that of an opened image does
    os.close(fd)
    try:
        mapping.size()
    except OSError:
        return True
    finally:
        os.dup2(spare, fd, inheritable=False)
        os.close(spare)
    return False
