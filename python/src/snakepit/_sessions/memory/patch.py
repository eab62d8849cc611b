"""Describes a checkpoint by its difference from the last one. proto/MEMORY.md has the encoding.

Chunks with a known digest are copied whole. In the chunks between them, the last checkpoint's
blocks are looked for in their order, also at other offsets: a longer value moves all that follows.
"""

from __future__ import annotations

import struct
from bisect import bisect_left
from itertools import accumulate, compress, count
from operator import ne
from typing import TYPE_CHECKING, Final, NamedTuple

from snakepit._sessions.memory.digests import ANCHOR, BLOCK, digest_of, known_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._sessions.memory.digests import Baseline, Chunk, Known

_COPY: Final = struct.Struct(">cQQ")
# In a text that repeats itself an anchor is everywhere, so it gets only so many tries.
_TRIES: Final = 8
# After so many blocks in a row that aren't there, the rest of a chunk counts as new.
_MAX_MISSES: Final = 32


class Patch(NamedTuple):
    """A checkpoint as a change of the last one."""

    data: bytes
    """It's empty if nothing has changed."""
    needs_base: bool
    chunks: list[Known]


class _TooLargeError(Exception):
    """The patch would have more bytes than the host takes."""


def make(
    last: Baseline, layout: bytes, chunks: list[Chunk], most: int, check: Callable[[], None]
) -> Patch | None:
    """Gives None if the patch would have more than so many bytes. check raises to stop the work."""
    is_alike = layout == last.layout and len(chunks) == len(last.chunks)
    if is_alike and [c.digest for c in chunks] == [k.digest for k in last.chunks]:
        return Patch(b"", needs_base=True, chunks=last.chunks)
    try:
        return _Comparison(last.chunks, _Steps(layout, most), check).patch_for(chunks)
    except _TooLargeError:
        return None


class _Steps:
    """Encodes a patch."""

    def __init__(self, layout: bytes, most: int) -> None:
        self.room = most
        self.has_copies = False
        self._encoded: list[bytes] = []
        self._start = self._end = 0  # of a copy that isn't encoded yet
        self._append(len(layout).to_bytes(4) + layout)

    def copy(self, offset: int, size: int) -> None:
        if offset != self._end:
            self._end_copy()
            self._start = offset
        self._end = offset + size

    def add(self, data: bytes) -> None:
        if data:
            self._end_copy()
            self._append(b"D" + len(data).to_bytes(4) + data)

    def encode(self) -> bytes:
        self._end_copy()
        return b"".join(self._encoded)

    def _end_copy(self) -> None:
        if self._end > self._start:
            self._append(_COPY.pack(b"C", self._start, self._end - self._start))
            self._start, self.has_copies = self._end, True

    def _append(self, data: bytes) -> None:
        self.room -= len(data)
        if self.room < 0:
            raise _TooLargeError
        self._encoded.append(data)


class _Comparison:
    """Walks through the chunks of the last checkpoint and those of the new one."""

    def __init__(self, old: list[Known], steps: _Steps, check: Callable[[], None]) -> None:
        self._old = old
        self._offsets = list(accumulate((known.size for known in old), initial=0))
        self._steps = steps
        self._check = check
        self._places: dict[bytes, list[int]] | None = None  # of each digest in old
        self._new: list[Known] = []

    def patch_for(self, chunks: list[Chunk]) -> Patch:
        old, steps, cursor = self._old, self._steps, 0
        changed: list[Chunk] = []
        for chunk in chunks:
            is_next = cursor < len(old) and old[cursor].digest == chunk.digest
            place = cursor if is_next else self._find(chunk.digest, cursor)
            if place is None:
                changed.append(chunk)
                continue
            if changed:
                self._compare(changed, range(cursor, place))
                changed = []
            steps.copy(self._offsets[place], chunk.size)
            self._new.append(old[place])
            cursor = place + 1
        self._compare(changed, range(cursor, len(old)))
        data = steps.encode()
        return Patch(data, steps.has_copies, self._new)

    def _find(self, digest: bytes, cursor: int) -> int | None:
        """Gives the first place of a digest from the cursor on."""
        if self._places is None:
            self._places = {}
            for place, known in enumerate(self._old):
                self._places.setdefault(known.digest, []).append(place)
        places = self._places.get(digest, ())
        first = bisect_left(places, cursor)
        return places[first] if first < len(places) else None

    def _compare(self, changed: list[Chunk], replaced: range) -> None:
        """Adds the steps for chunks that stand where others stood."""
        blocks = _Blocks(self._steps)
        for place in replaced:
            blocks.add(self._old[place], self._offsets[place])
        rest = b""
        for chunk in changed:
            self._check()
            data = chunk.read()  # what is sent and what is remembered come from this one copy
            known = known_of(data, with_blocks=True)
            rest = blocks.copy_from(rest + data, known.blocks, len(rest))
            if len(rest) > self._steps.room:
                raise _TooLargeError
            self._new.append(known)
        self._steps.add(rest)


class _Blocks:
    """The blocks of the chunks that are replaced. Each is copied once at most, in their order."""

    def __init__(self, steps: _Steps) -> None:
        self._steps = steps
        self._digests: list[bytes] = []
        self._offsets: list[int] = []  # in the last checkpoint
        self._anchors = bytearray()
        self._next = 0  # the block after the last one that was copied

    def add(self, known: Known, offset: int) -> None:
        end = offset + len(known.blocks) * BLOCK
        self._digests += known.blocks
        self._offsets += range(offset, end, BLOCK)
        self._anchors += known.anchors
        if end < offset + known.size:  # no run of blocks goes over the bytes that aren't in one
            self._digests.append(b"")
            self._offsets.append(end)
            self._anchors += bytes(ANCHOR)

    def copy_from(self, data: bytes, digests: list[bytes], start: int) -> bytes:
        """Adds the steps for data up to the last block that it has, and gives the bytes after that.

        Args:
            data: new bytes.
            digests: those of the blocks of data.
            start: where the first of these blocks begins.
        """
        at, tried = 0, self._next
        while tried < min(len(self._digests), self._next + _MAX_MISSES):
            found = self._search(data, at, tried)
            if found is None:
                tried += 1
                continue
            run = 1
            place, shift = divmod(found - start, BLOCK)
            if place >= 0 and not shift:  # the digests of the following ones are at hand
                following = digests[place:]
                old = self._digests[tried : tried + len(following)]
                run = next(compress(count(), map(ne, old, following)), len(old))
            self._steps.add(data[at:found])
            self._steps.copy(self._offsets[tried], run * BLOCK)
            at = found + run * BLOCK
            tried = self._next = tried + run
        return data[at:]

    def _search(self, data: bytes, at: int, block: int) -> int | None:
        """Finds a block from an offset on: where it would stand, behind that, or before that."""
        digest = self._digests[block]
        if not digest:
            return None
        expected = at + self._offsets[block] - self._offsets[self._next]
        if digest_of(data[expected : expected + BLOCK]) == digest:
            return expected
        anchor = self._anchors[block * ANCHOR : (block + 1) * ANCHOR]
        for start, stop in (expected + 1, at + self._steps.room), (at, expected):
            found = start - 1
            for _ in range(_TRIES):
                found = data.find(anchor, found + 1, stop + ANCHOR)
                if found < 0:
                    break
                if digest_of(data[found : found + BLOCK]) == digest:
                    return found
        return None
