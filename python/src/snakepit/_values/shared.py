"""Maps a buffer that a Go program has put into shared memory."""

from __future__ import annotations

import mmap
import os
import re
from pathlib import Path
from typing import Final

_NAME: Final = re.compile(r"snakepit-buffer-[A-Z2-7]{26,64}")
_GONE: Final = "the buffer was released, or it was put by another user or on another machine"


def map_buffer(pid: int, fd: int, name: str) -> memoryview:
    """Gives the buffer's bytes, read-only. They are unmapped with the last view of them.

    A caller can name any descriptor of any process. So the file isn't opened for reading before it
    has shown the buffer's random name.

    Raises:
        ValueError: there is no such buffer.
    """
    if not _NAME.fullmatch(name) or not hasattr(os, "O_PATH"):
        raise ValueError(_GONE)
    try:
        held = os.open(f"/proc/{pid}/fd/{fd}", os.O_PATH)
    except (FileNotFoundError, PermissionError):
        raise ValueError(_GONE) from None
    try:
        path = Path(f"/proc/self/fd/{held}")
        if str(path.readlink()) != f"/memfd:{name} (deleted)":
            raise ValueError(_GONE)
        with path.open("rb", buffering=0) as file:
            return memoryview(mmap.mmap(file.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ))
    finally:
        os.close(held)
