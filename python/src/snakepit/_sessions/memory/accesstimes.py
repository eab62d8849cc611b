"""Tells by a file's time of access whether C code or another process has read the file.

Most file systems record only the first read after a change. So the SDK's own reads leave the time
alone. Setting it back would change the file's ctime, by which programs and checkpoints go.
"""

from __future__ import annotations

import contextlib
import os
import tempfile
import time
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from pathlib import Path

UNRECORDED: Final[int] = getattr(os, "O_NOATIME", 0)
_TWO_TICKS: Final = 0.02  # of the kernel's clock, in seconds


def open_unrecorded(path: Path | bytes, flags: int = os.O_RDONLY) -> int:
    """Opens a file so that reads keep its time of access, where the system allows that."""
    try:
        return os.open(path, flags | UNRECORDED)
    except PermissionError:  # only the file's owner may ask for it
        return os.open(path, flags)


def are_recorded(folder: Path) -> bool:
    """Tries it. Afterwards the clock has also passed the times of the folder's files."""
    with contextlib.suppress(OSError), tempfile.TemporaryFile(dir=folder, buffering=0) as file:
        file.write(b"?")
        before = os.fstat(file.fileno()).st_atime_ns
        time.sleep(_TWO_TICKS)
        os.pread(file.fileno(), 1, 0)
        return os.fstat(file.fileno()).st_atime_ns != before
    return False
