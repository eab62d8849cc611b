"""The kernel's list of the pages that this process has written: userfaultfd and PAGEMAP_SCAN.

It needs Linux 6.7. A write to a protected page costs a fault, which the kernel resolves by itself.
"""

from __future__ import annotations

import contextlib
import ctypes
import fcntl
import mmap
import os
import struct
import sys
from pathlib import Path
from typing import Final

PAGE: Final = mmap.PAGESIZE

# From linux/userfaultfd.h and linux/fs.h. Both processors have the same numbers for the ioctls.
_USERFAULTFD: Final = {"x86_64": 323, "aarch64": 282}
_USER_MODE_ONLY: Final = 1  # needs no privilege, and the kernel's own writes count all the same
_API: Final = 0xC018AA3F
_REGISTER: Final = 0xC020AA00
_WRITEPROTECT: Final = 0xC018AA06
_PAGEMAP_SCAN: Final = 0xC0606610
_VERSION: Final = 0xAA
_WP_UNPOPULATED_AND_ASYNC: Final = 1 << 13 | 1 << 15
_REGISTER_WP: Final = 2
_CHECK_WPASYNC: Final = 2
_WPALLOWED: Final = 1
_WRITTEN: Final = 2
_PRESENT_OR_SWAPPED: Final = 8 | 16

_SCAN: Final = struct.Struct("12Q")
_MAX_RUNS: Final = 4096


class WrittenPages:
    """Every method takes whole pages, and raises OSError if the kernel refuses."""

    def __init__(self) -> None:
        """Opens two descriptors, which stay open. A forked child must not use them."""
        number = _USERFAULTFD.get(os.uname().machine) if sys.platform == "linux" else None
        if number is None or sys.maxsize < 1 << 32:
            raise OSError("this system lists no written pages")
        self.pid: Final = os.getpid()
        library = ctypes.CDLL(None, use_errno=True)
        flags = os.O_CLOEXEC | _USER_MODE_ONLY
        self._faults: int = library.syscall(ctypes.c_long(number), ctypes.c_long(flags))
        if self._faults < 0:
            raise OSError(ctypes.get_errno(), "userfaultfd")
        try:
            self._ask(_API, _VERSION, _WP_UNPOPULATED_AND_ASYNC, 0)
            self._pagemap = os.open("/proc/self/pagemap", os.O_RDONLY)
        except OSError:
            os.close(self._faults)
            raise

    def register(self, pages: range) -> None:
        """Lets pages be protected. They count as written until then."""
        self._ask(_REGISTER, pages.start, len(pages), _REGISTER_WP, 0)
        self._ask(_WRITEPROTECT, pages.start, len(pages), 0)  # mremap may have brought marks along

    def protect(self, pages: range) -> None:
        """Makes pages count as unwritten until their next write."""
        self._ask(_WRITEPROTECT, pages.start, len(pages), 1)

    def doubtful(self, pages: range) -> list[range]:
        """Lists the pages that may have changed since they were protected.

        It asks for those that surely haven't, since a page that MADV_DONTNEED has emptied isn't
        written. It fails if a page isn't registered, as in a new mapping at the same address.
        """
        runs = (ctypes.c_uint64 * (3 * _MAX_RUNS))()
        where = pages.start, pages.stop, 0, ctypes.addressof(runs), _MAX_RUNS, 0
        wanted = _WRITTEN, _WRITTEN | _WPALLOWED, _PRESENT_OR_SWAPPED, _WPALLOWED
        request = bytearray(_SCAN.pack(_SCAN.size, _CHECK_WPASYNC, *where, *wanted))
        count = fcntl.ioctl(self._pagemap, _PAGEMAP_SCAN, request)
        starts = [pages.start, *runs[1 : 3 * count : 3]]
        stops = [*runs[0 : 3 * count : 3], pages.stop]
        return [range(a, b) for a, b in zip(starts, stops, strict=True) if a < b]

    def _ask(self, request: int, *fields: int) -> None:
        fcntl.ioctl(self._faults, request, bytearray(struct.pack(f"{len(fields)}Q", *fields)))


def own_ranges() -> list[range]:
    """Lists the addresses that only this process's instructions and system calls can write.

    Another process can write a shared mapping or a mapped file. A device can write any page that is
    pinned for it, and nothing tells which ones are.
    """
    status = Path("/proc/self/status").read_bytes()
    if int(status.partition(b"VmPin:")[2].split(maxsplit=1)[0]):
        return []
    ranges: list[range] = []
    for line in Path("/proc/self/maps").read_bytes().splitlines():
        addresses, mode, _, _, inode, *path = line.split(maxsplit=5)
        if path and _may_pin(path[0]):
            return []
        if mode.endswith(b"p") and inode == b"0":
            start, stop = (int(number, 16) for number in addresses.split(b"-"))
            if ranges and ranges[-1].stop == start:
                start = ranges.pop().start
            ranges.append(range(start, stop))
    return ranges


def may_read_directly() -> bool:
    """Tells whether a file is open with O_DIRECT. VmPin lacks the pages that such a read pins."""
    for name in os.listdir("/proc/self/fd"):  # noqa: PTH208  only the names count
        with contextlib.suppress(OSError):  # it has been closed
            if fcntl.fcntl(int(name), fcntl.F_GETFL) & os.O_DIRECT:
                return True
    return False


def _may_pin(path: bytes) -> bool:
    """Tells the mapping of a device or of an io_uring. VmPin doesn't count all that these pin."""
    is_device = path.startswith(b"/dev/") and not path.startswith((b"/dev/shm/", b"/dev/zero"))
    return is_device or b"[io_uring]" in path
