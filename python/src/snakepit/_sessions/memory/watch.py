"""Gives the digests of a large buffer's chunks without reading those that nothing has written.

A chunk's digest is *trusted* if it was computed while all its pages were protected, and none of
them has been doubtful since. That is a fact about addresses, whichever object has them now, and
whether or not a checkpoint was stored. A chunk is protected only once it has stayed the same, since
a write to protected pages is about nine times as slow.
"""

from __future__ import annotations

import contextlib
import os
import threading
import weakref
from functools import cache
from typing import TYPE_CHECKING, Final

from snakepit._sessions.memory import writtenpages
from snakepit._sessions.memory.digests import digest_of
from snakepit._sessions.memory.layout import MAX_CHUNK
from snakepit._sessions.memory.mappings import address_of
from snakepit._sessions.memory.writtenpages import PAGE, WrittenPages

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_MIN_WATCHED: Final = MAX_CHUNK
# Each may split a mapping into three, and a process may have only some 65,000.
_MAX_WATCHED: Final = 4096
# A buffer that is claimed so often without a chunk being skipped is a copy that each pickle makes.
_MAX_CLAIMS: Final = 8

is_allowed = True
"""Is False in a sandbox."""

_lock: Final = threading.Lock()  # held while pages are registered or protected, and for _all
_all: Final[weakref.WeakValueDictionary[range, _Buffer]] = weakref.WeakValueDictionary()


@cache
def _kernel() -> WrittenPages | None:
    try:
        return WrittenPages()
    except OSError:
        return None


class Watch:
    """The large buffers of one checkpoint. They are watched for as long as it's kept."""

    def __init__(self, check: Callable[[], None], *, reads_all: bool) -> None:
        """Takes a function that raises to stop the work. With reads_all, no digest is trusted."""
        self.has_skipped = False
        """Whether a chunk was taken for unchanged without being read."""
        self._check = check
        self._reads_all = reads_all
        self._buffers: list[_Buffer] = []
        self._own_ranges: list[range] | None = None

    def digests(self, view: memoryview) -> list[bytes]:
        """Gives the digest of each chunk of a part."""
        kernel = _kernel() if is_allowed and len(view) >= _MIN_WATCHED else None
        buffer = _buffer_of(view) if kernel is not None and kernel.pid == os.getpid() else None
        if kernel is None or buffer is None or not buffer.in_use.acquire(blocking=False):
            return self.read(view)
        try:
            self._buffers.append(buffer)
            return self._update(buffer, view, kernel)
        finally:
            buffer.in_use.release()

    def read(self, view: memoryview) -> list[bytes]:
        """Does what digests does, without the kernel."""
        return [self._read(view, at) for at in range(0, len(view), MAX_CHUNK)]

    def end(self) -> None:
        """Lets go of all but the buffers' digests."""
        self._check, self._own_ranges = lambda: None, None

    def _update(self, buffer: _Buffer, view: memoryview, kernel: WrittenPages) -> list[bytes]:
        buffer.compare_edges(view)
        try:
            protected = self._protect_stable(buffer, kernel)
        except OSError:
            protected = set()
            buffer.give_up()
        if self._reads_all:
            buffer.unread.update(range(len(buffer.digests)))
        if len(buffer.unread) < len(buffer.digests):
            self.has_skipped, buffer.claims = True, 0
        for i in sorted(buffer.unread):
            buffer.note(i, self._read(view, i * MAX_CHUNK), is_protected=i in protected)
        return buffer.digests.copy()

    def _protect_stable(self, buffer: _Buffer, kernel: WrittenPages) -> set[int]:
        """Gives the unread chunks whose pages are all protected now."""
        if buffer.claims > _MAX_CLAIMS or not buffer.digests[-1]:
            buffer.unread.update(range(len(buffer.digests)))
            return set()
        with _lock:
            doubtful = self._doubtful(buffer, kernel)
            written = {i for pages in doubtful for i in buffer.chunks_at(pages)}
            buffer.unread |= written | buffer.distrusted
            buffer.distrusted = set()
            stable = written - buffer.changed
            if stable:
                self._claim(buffer)
                for pages in buffer.pages_of(stable, among=doubtful):
                    kernel.protect(pages)
                if writtenpages.may_read_directly():  # only now, or a read could begin in between
                    raise OSError("a device may write these pages")
        return (buffer.unread - written) | stable

    def _doubtful(self, buffer: _Buffer, kernel: WrittenPages) -> list[range]:
        if buffer.is_registered:
            with contextlib.suppress(PermissionError):  # it's a new mapping at the same address
                return kernel.doubtful(buffer.pages)
        self._claim(buffer)
        kernel.register(buffer.pages)
        buffer.is_registered = True
        return [buffer.pages]

    def _claim(self, buffer: _Buffer) -> None:
        """Precedes a change of a buffer's protection, which hides writes from overlapping ones."""
        if self._own_ranges is None:
            self._own_ranges = writtenpages.own_ranges()
        pages = buffer.pages
        buffer.claims += 1
        if not any(own.start <= pages.start and pages.stop <= own.stop for own in self._own_ranges):
            raise OSError("others may write these pages")
        for other in _all.values():
            if other is not buffer:
                other.distrusted.update(other.chunks_at(pages))

    def _read(self, view: memoryview, at: int) -> bytes:
        self._check()
        return digest_of(view[at : at + MAX_CHUNK])


def _buffer_of(view: memoryview) -> _Buffer | None:
    start = address_of(view)
    addresses = range(start, start + len(view))
    with _lock:
        buffer = _all.get(addresses)
        if buffer is None and len(_all) < _MAX_WATCHED:
            buffer = _all[addresses] = _Buffer(addresses)
        return buffer


class _Buffer:
    """What is known of a range of addresses. Sessions that share an array share this too."""

    def __init__(self, addresses: range) -> None:
        self.in_use = threading.Lock()
        self.addresses = addresses
        # The first and the last page may hold other objects too, so their bytes are compared.
        self.pages = range(-(-addresses.start // PAGE) * PAGE, addresses.stop // PAGE * PAGE)
        self.digests = [b""] * len(addresses[::MAX_CHUNK])
        self.unread = set(range(len(self.digests)))
        """The chunks whose digests aren't trusted."""
        self.distrusted = set[int]()
        """Further such chunks, which other buffers have named under _lock."""
        self.changed = set[int]()
        """The chunks whose last two digests differ."""
        self.is_registered = False
        self.claims = 0
        self._edges: dict[range, bytes] = {}

    def chunks_at(self, addresses: range) -> range:
        """Gives the chunks that have one of these addresses."""
        start = max(addresses.start, self.addresses.start) - self.addresses.start
        stop = min(addresses.stop, self.addresses.stop) - self.addresses.start
        return range(start // MAX_CHUNK, -(-stop // MAX_CHUNK)) if start < stop else range(0)

    def pages_of(self, chunks: set[int], among: Iterable[range]) -> list[range]:
        """Gives those of some pages that hold a part of one of the chunks."""
        found: list[range] = []
        for pages in among:
            for i in filter(chunks.__contains__, self.chunks_at(pages)):
                first = self.addresses.start + i * MAX_CHUNK
                start = max(first // PAGE * PAGE, pages.start)
                stop = min(-(-(first + MAX_CHUNK) // PAGE) * PAGE, pages.stop)
                if found and found[-1].stop >= start:
                    start = found.pop().start
                found.append(range(start, stop))
        return found

    def compare_edges(self, view: memoryview) -> None:
        """Distrusts the chunks whose bytes outside of the whole pages have changed."""
        start, stop = self.addresses.start, self.addresses.stop
        for edge in range(start, self.pages.start), range(self.pages.stop, stop):
            data = bytes(view[edge.start - start : edge.stop - start])
            if self._edges.get(edge) != data:
                self._edges[edge] = data
                self.unread.update(self.chunks_at(edge))

    def note(self, i: int, digest: bytes, *, is_protected: bool) -> None:
        """Takes a chunk's new digest."""
        if self.digests[i] in (b"", digest):
            self.changed.discard(i)
        else:
            self.changed.add(i)
        self.digests[i] = digest
        if is_protected:
            self.unread.discard(i)

    def give_up(self) -> None:
        """Has all chunks read from now on."""
        self.claims = _MAX_CLAIMS + 1
        self.unread.update(range(len(self.digests)))
