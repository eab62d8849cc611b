"""Finds out which file a mapping has, where the sandbox hides the list of mappings.

It closes descriptors for a moment and keeps its answers, so only the short-lived writer of a
checkpoint may use it, which has one thread.
"""

from __future__ import annotations

import contextlib
import ctypes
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
    own = _descriptor_of(mapping)
    return own is not None and _open_files()[own] == identity_of(path)


def path_of(mapping: mmap.mmap) -> str | None:
    """Gives the path that a mapping's file has now, or None if the file was removed.

    Raises:
        FileNotFoundError: The file has a path, but the system doesn't tell it.
    """
    own = _descriptor_of(mapping)
    if own is None or not os.fstat(own).st_nlink:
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
def _descriptor_of(mapping: mmap.mmap) -> int | None:
    """A mapping tells neither its file nor its descriptor, but that is among its object's numbers.

    Trying all descriptors for each of some hundred mappings would take so long that the checkpoint
    seems to hang.
    """
    if not _has_descriptor(mapping):  # it's anonymous, or a cell has closed its descriptor
        return None
    memory = ctypes.string_at(id(mapping), type(mapping).__basicsize__)
    numbers = set(memoryview(memory).cast("i"))
    return next((fd for fd in numbers if fd in _open_files() and _is_own(mapping, fd)), None)


def _is_own(mapping: mmap.mmap, fd: int) -> bool:
    try:
        spare = os.dup(fd)
    except OSError as e:
        if e.errno != errno.EBADF:
            raise
        return False  # a pickle has closed it, as that of an opened image does
    os.close(fd)
    try:
        return not _has_descriptor(mapping)
    finally:
        os.dup2(spare, fd, inheritable=False)
        os.close(spare)


def _has_descriptor(mapping: mmap.mmap) -> bool:
    try:
        mapping.size()
    except OSError:
        return False
    return True
