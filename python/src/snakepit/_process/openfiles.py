"""Writes out the files that an adapter has left open, as the end of a plain Python program does."""

from __future__ import annotations

import contextlib
import gc
import io
import logging
import os
import stat
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable

_COMPRESSORS: Final = ("gzip", "bz2", "lzma")
_ANY_FILE: Final = io.IOBase.__mro__[1]  # no abstract class, so the test is quick


def flush() -> None:
    """Flushes each file object on a regular file, and completes a compressed one."""
    _for_each_file(_write_out)


def flush_before_fork() -> None:
    """Empties the buffers of plain files, which each forked worker would write once more."""
    files: list[Any] = []
    _for_each_file(files.append)
    # Each worker writes a whole member of a compressed file, with its header.
    compressed = {file.fileno() for file in files if type(file).__module__ in _COMPRESSORS}
    for file in files:
        if file.fileno() not in compressed:
            file.flush()


def _for_each_file(write: Callable[[Any], None]) -> None:
    descriptors = _descriptors()
    if not descriptors:  # looking at all objects takes long with a large library
        return
    gc.unfreeze()  # a forked worker's import is frozen
    files = [thing for thing in gc.get_objects() if issubclass(type(thing), _ANY_FILE)]
    for file in sorted(files, key=_depth):
        with contextlib.suppress(Exception):  # it's closed, or has no descriptor
            if file.writable() and file.fileno() in descriptors:
                write(file)


def _depth(file: object) -> int:
    """A text file writes into a compressor, and that into a buffer."""
    if isinstance(file, io.TextIOBase):
        return 0
    return 1 if type(file).__module__ in _COMPRESSORS else 2


def _write_out(file: io.IOBase) -> None:
    if type(getattr(file, "buffer", file)).__module__ in _COMPRESSORS:
        with contextlib.suppress(OSError):  # another worker's writes mustn't come between these
            os.lockf(file.fileno(), os.F_LOCK, 0)
    try:
        if type(file).__module__ in _COMPRESSORS:
            file.close()
        else:
            file.flush()
    except OSError:
        logging.getLogger("snakepit").exception("%r can't be flushed as the worker exits", file)


def _descriptors() -> set[int]:
    """Lists the descriptors of the adapter's regular files, where the system has /dev/fd."""
    found = set()
    stacks = Path(os.environ.get("SNAKEPIT_WORKER_STACKS", os.devnull)).resolve()
    for link in Path("/dev/fd").glob("*"):
        with contextlib.suppress(OSError):  # the descriptor of this iteration
            status = os.fstat(int(link.name))
            is_file = stat.S_ISREG(status.st_mode) and status.st_nlink
            if is_file and link.name not in ("0", "1", "2") and link.resolve() != stacks:
                found.add(int(link.name))
    return found
