"""A checkpoint that a worker has read, and the unpickling of it."""

from __future__ import annotations

import contextlib
import ctypes
import io
import mmap
import pickle
from typing import TYPE_CHECKING, Final

from snakepit._sessions.memory import faults
from snakepit._sessions.memory.layout import Saved
from snakepit._sessions.memory.mappings import address_of
from snakepit._sessions.memory.pieces import PieceReader
from snakepit._sessions.memory.renaming import Renaming
from snakepit._sessions.memory.unpickler import Unpickler

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from snakepit._sessions.memory.digests import Known
    from snakepit._sessions.memory.layout import Layout
    from snakepit._sessions.memory.memory import Memory

# Smaller buffers come from the heap, since a process may have only some 65,000 mappings.
_MIN_MAPPING: Final = 1 << 20


class Image:
    """The bytes of a checkpoint, placed where the unpickled arrays will use them."""

    def __init__(self, layout: Layout, fill: Callable[[memoryview], object]) -> None:
        """Reads a checkpoint.

        Args:
            layout: its layout.
            fill: fills a view with the next bytes of its chunks.
        """
        self.layout = layout
        self.adapter: object | None = None
        """What the memory's references to the adapter's instance lead to."""
        self.as_read: tuple[bytes, list[Known]] = b"", []
        """Its encoded layout, and its chunks as far as they were read from a store."""
        self.has_file_times = True
        """False if the restored files couldn't get their old times of modification."""
        self._pickle = allocate(layout.whole_pickle())
        self._buffers = [allocate(size) for size in layout.buffers]
        saved = allocate(layout.saved)
        for place in (*self._places_in_pickle(), *self._buffers, saved):
            fill(place)
        uncount(self._pickle)
        self.saved = None if layout.saved_by is None else Saved(layout.saved_by, bytes(saved))

    def unpickle(self) -> Memory:
        """Makes the memory. Its arrays use the image's buffers."""
        buffers = map(pickle.PickleBuffer, self._buffers)
        return self._load(Unpickler(PieceReader([self._pickle]), buffers=buffers))

    def unpickle_copy(self, renamed: Mapping[str, object]) -> Memory:
        """Makes a memory that shares nothing with the image."""
        copies = [allocate(len(buffer)) for buffer in self._buffers]
        for copy, buffer in zip(copies, self._buffers, strict=True):
            copy[:] = buffer
        buffers = map(pickle.PickleBuffer, copies)
        return self._load(Renaming(PieceReader([self._pickle]), renamed, buffers))

    def keys_at_fault(self, renamed: Mapping[str, object]) -> list[str]:
        """Names the keys for which a load has failed. It may change the image's buffers."""
        names = Renaming(io.BytesIO(), renamed)
        names.adapter = self.adapter
        return faults.keys_in(self._pickle, list(map(pickle.PickleBuffer, self._buffers)), names)

    def _load(self, unpickler: Unpickler) -> Memory:
        unpickler.adapter = self.adapter
        memory: Memory
        memory, items = unpickler.load()
        dict.update(memory, items)  # without trials
        return memory

    def _places_in_pickle(self) -> Iterator[memoryview]:
        """Gives the stretches between the payloads, and then those of the payloads."""
        payloads = []
        start = shift = 0
        for offset, size in self.layout.payloads:
            end = offset + shift
            yield self._pickle[start:end]
            payloads.append(self._pickle[end : end + size])
            start, shift = end + size, shift + size
        yield self._pickle[start:]
        yield from payloads


class Allocation(mmap.mmap):
    """A mapping that only holds restored values, and has no file."""


class _SmallAllocation(bytearray):
    """The same on the heap. No memory has this object itself, as it may have a bytearray."""


def allocate(size: int) -> memoryview:
    """Gives zeroed bytes. Large ones go back to the system when they are freed."""
    if size < _MIN_MAPPING:
        return memoryview(_SmallAllocation(size))
    mapping = Allocation(-1, size, flags=mmap.MAP_PRIVATE)
    with contextlib.suppress(AttributeError, OSError):  # this system has no huge pages
        mapping.madvise(mmap.MADV_HUGEPAGE)  # a fork then copies 512 times fewer entries
    return memoryview(mapping)


def uncount(view: memoryview) -> None:
    """Makes a whole result of allocate read-only, so that limit_memory doesn't count it.

    An unpickler copies each text, and so would need twice the memory that its owner had.
    """
    if len(view) >= _MIN_MAPPING:
        address, size = ctypes.c_void_p(address_of(view)), ctypes.c_size_t(len(view))
        ctypes.CDLL(None).mprotect(address, size, mmap.PROT_READ)
