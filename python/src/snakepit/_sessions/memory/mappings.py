"""The shared mappings of a process, such as those of numpy.memmap. A fork doesn't freeze them."""

from __future__ import annotations

import ctypes
import os
from pathlib import Path
from typing import Final

# These hold no value of a memory: the lane's arenas, semaphores, and OpenMP's mark.
_NO_VALUES: Final = (b"/memfd:snakepit", b"/dev/shm/sem.", b"/dev/shm/__KMP_", b"anon_inode:")


class SharedMappings:
    """The addresses at which the parent's writes reach a forked child."""

    def __init__(self) -> None:
        """Reads those of this process."""
        self.ranges: list[range] = []
        self.of_files: list[range] = []
        """Those whose file still has a name."""
        self.inodes: set[int] = set()
        """Those of the mapped files."""
        for line in _maps().splitlines():
            if b" rw-s " in line and not any(name in line for name in _NO_VALUES):
                start, end = line.partition(b" ")[0].split(b"-")
                self.ranges.append(range(int(start, 16), int(end, 16)))
                if not line.endswith(b" (deleted)"):
                    self.of_files.append(self.ranges[-1])
                self.inodes.add(int(line.split()[4]))

    def overlap(self, view: memoryview) -> bool:
        """Tells whether a part of a view is shared."""
        if not self.ranges:
            return False
        start = address_of(view)
        return any(start < r.stop and r.start < start + len(view) for r in self.ranges)


def mapped_inodes() -> set[int]:
    """Gives those of the files that this process has mapped for writing."""
    return SharedMappings().inodes


def _maps() -> bytes:
    try:
        return Path("/proc/self/maps").read_bytes()
    except FileNotFoundError:  # it isn't Linux
        return b""
    except PermissionError:  # in a sandbox only the worker's are readable, and they are what counts
        return Path(f"/proc/{os.getppid()}/maps").read_bytes()


def address_of(view: memoryview) -> int:
    """Gives that of its first byte."""
    buffer = (ctypes.c_size_t * 16)()  # room for a Py_buffer, which begins with the address
    ctypes.pythonapi["PyObject_GetBuffer"](ctypes.py_object(view), buffer, 0)
    address: int = buffer[0]
    ctypes.pythonapi["PyBuffer_Release"](buffer)
    return address
