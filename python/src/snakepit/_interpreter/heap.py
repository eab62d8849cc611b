"""Prepares a forkserver's heap for hundreds of forks.

Imports leave small free blocks between the objects that all forks share. A fork that gets such a
block for a new object copies the whole page around it. Once the blocks are taken, its new objects
lie close together on fresh pages.
"""

from __future__ import annotations

import ctypes
import gc
import sys
from typing import Any, Final

# The size classes of Python's own allocator, and the size of its pools.
_SMALL_SIZES: Final = range(16, 513, 16)
_POOL: Final = 16 << 10
# malloc gives the smallest free block that fits, so the larger ones go first.
_MALLOC_SIZES: Final = (4088, 1016, 504, 248, 120, 104, 88, 72, 56, 40, 24)
# For each size. With another allocator, as under PYTHONMALLOC, blocks may never come in a row.
_MAX_TAKEN: Final = 1 << 20


def fill_gaps() -> None:
    """Takes the free blocks of Python's allocator and of malloc, for good."""
    gc.collect()  # it also empties the free lists of tuples, dicts and floats
    # A fork that replaces an entry of this cache copies the page of the old entry's name.
    (getattr(sys, "_clear_internal_caches", None) or sys._clear_type_cache)()  # noqa: SLF001
    for size in _MALLOC_SIZES:
        _take_scattered(ctypes.CDLL(None)["malloc"], size, 4 * _POOL)
    for size in _SMALL_SIZES:
        _take_scattered(ctypes.pythonapi["PyObject_Malloc"], size, _POOL // 2)


def _take_scattered(allocate: Any, size: int, stretch: int) -> None:
    """Allocates until a stretch of blocks has come in a row, which shows that no gap is left."""
    allocate.argtypes, allocate.restype = [ctypes.c_size_t], ctypes.c_size_t
    last = in_a_row = 0
    for _ in range(_MAX_TAKEN // size):
        address = allocate(size)
        in_a_row = in_a_row + size if 0 < address - last <= size + 16 else 0
        last = address
        if in_a_row >= stretch:
            return
