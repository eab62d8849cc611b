"""Finds out which file a mapping has, where the sandbox hides the list of mappings.

It closes descriptors for a moment and keeps its answers, so only the short-lived writer of a
checkpoint may use it, which has one thread.
"""

from __future__ import annotations

import contextlib
import errno
import functools
import os
from pathlib import Path
from typing import TYPE_CHECKING, Final

from snakepit._interpreter.confined import openfiles
from snakepit._interpreter.fileids import identity_of

if TYPE_CHECKING:
    import mmap

    from snakepit._interpreter.fileids import Identity

_STANDARD: Final = (0, 1, 2)  # a mapping gets one of them if a cell has closed it


@functools.cache
def is_mapping_of(mapping: mmap.mmap, path: str) -> bool:
    """Tells whether the path still leads to the file that was mapped."""
    file = identity_of(path)
    if file is None:
        return False
    of_file, others = _descriptors_of(file)
    if len(of_file) <= len(others):
        return _claim(mapping, of_file) is not None
    return _claim(mapping, others) is None


def path_of(mapping: mmap.mmap) -> str | None:
    """Gives the path that a mapping's file has now, or None if the file was removed.

    Raises:
        FileNotFoundError: The file has a path, but the system doesn't tell it.
    """
    own = _descriptor_with_path(mapping)
    if own is None:
        return None
    with contextlib.suppress(OSError):
        path = str(Path(f"/proc/self/fd/{own}").readlink())
        if identity_of(path) == _open_files()[own]:
            return path
    msg = "the array's file lives on under an unknown name, such as a hard link's; map it again"
    raise FileNotFoundError(msg)


@functools.cache
def _open_files() -> dict[int, Identity]:
    return openfiles.files_and_folders(_STANDARD)


@functools.cache
def _descriptor_with_path(mapping: mmap.mmap) -> int | None:
    return _claim(mapping, _descriptors_with_paths())


@functools.cache
def _descriptors_with_paths() -> list[int]:
    linked = []
    for fd in _open_files():
        with contextlib.suppress(OSError):  # a pickle has closed it
            linked += [fd] if os.fstat(fd).st_nlink else []
    return linked


@functools.cache
def _descriptors_of(file: Identity) -> tuple[list[int], list[int]]:
    """Gives those of a file, and all others."""
    opened = _open_files()
    others = [fd for fd in dict.fromkeys([*opened, *_STANDARD]) if opened.get(fd) != file]
    return [fd for fd in opened if opened[fd] == file], others


def _claim(mapping: mmap.mmap, fds: list[int]) -> int | None:
    """Removes and gives a mapping's descriptor, which the next mapping needn't try."""
    own = next((fd for fd in fds if _is_own(mapping, fd)), None)
    if own is not None:
        fds.remove(own)
    return own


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
