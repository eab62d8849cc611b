"""Prepares a forkserver's heap for hundreds of forks.

Imports leave small free blocks between the objects that all forks share. A fork that gets such a
block for a new object copies the whole page around it. Once the blocks are taken, its new objects
lie close together on fresh pages. A fork also copies a page when it counts a reference to one of
its objects. Since Python 3.12 an object can be immortal, and then nothing is counted.
"""

from __future__ import annotations

import ctypes
import gc
import sys
import sysconfig
from types import CodeType
from typing import Any, Final

# The size classes of Python's own allocator, and the size of its pools.
_SMALL_SIZES: Final = range(16, 513, 16)
_POOL: Final = 16 << 10
# malloc gives the smallest free block that fits, so the larger ones go first.
_MALLOC_SIZES: Final = (4088, 1016, 504, 248, 120, 104, 88, 72, 56, 40, 24)
# For each size. With another allocator, as under PYTHONMALLOC, blocks may never come in a row.
_MAX_TAKEN: Final = 1 << 20
# In these versions the first word of an object alone says that it's immortal.
_WITH_IMMORTALS: Final = ((3, 12), (3, 13))
_IMMORTAL: Final = 0xFFFF_FFFF


def prepare() -> None:
    """Readies the heap for its forks. None of them can free what exists now."""
    gc.collect()
    if _has_immortals():
        _make_immortal()
    _fill_gaps()


def _has_immortals() -> bool:
    is_usual = sys.implementation.name == "cpython" and sys.maxsize > _IMMORTAL
    if not is_usual or sys.version_info[:2] not in _WITH_IMMORTALS:
        return False
    if any(map(sysconfig.get_config_var, ("Py_GIL_DISABLED", "Py_DEBUG", "Py_TRACE_REFS"))):
        return False
    return ctypes.c_ssize_t.from_address(id(None)).value == _IMMORTAL


def _make_immortal() -> None:
    """Gives each object that the collector can reach the reference count of None."""
    gc.unfreeze()  # the collector lists no frozen object
    waiting = gc.get_objects()
    gc.freeze()
    waiting += gc.get_referents(*waiting)
    while waiting:
        found = waiting.pop()
        count = ctypes.c_ssize_t.from_address(id(found))
        if count.value < _IMMORTAL // 2 and found is not waiting:
            count.value = _IMMORTAL
            waiting += _parts_of(found)


def _parts_of(value: object) -> list[object]:
    """Gives what an object refers to, also where the collector doesn't look."""
    if type(value) is CodeType:
        return [value.co_consts, value.co_names, value.co_name, value.co_qualname]
    return [*gc.get_referents(value), *(value if type(value) is dict else ())]


def _fill_gaps() -> None:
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
