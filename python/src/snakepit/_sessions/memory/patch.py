"""Describes a checkpoint by its difference from the last one. proto/MEMORY.md has the encoding.

Chunks with a known digest are copied whole. In the chunks between them, the last checkpoint's blocks
are looked for in their order, also at other offsets, since a longer value moves all that follows it.
"""

from __future__ import annotations

import struct
from bisect import bisect_left
from itertools import accumulate
from typing import TYPE_CHECKING, Final, NamedTuple

from snakepit._sessions.memory.digests import ANCHOR, BLOCK, DIGEST, digest_of, known_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._sessions.memory.digests import Baseline, Chunk, Known

_COPY: Final = struct.Struct(">cQQ")
_PAIR: Final = struct.Struct(f"{DIGEST}s{ANCHOR}s")
# In a text that repeats itself an anchor is everywhere, so it gets only so many tries.
_TRIES: Final = 8
# After so many blocks in a row that aren't there, the rest of a chunk counts as new.
_MAX_MISSES: Final = 32

_Block = tuple[int, bytes, bytes]  # its offset in the last checkpoint, its digest and its anchor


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
        blocks: list[_Block] = [
            (self._offsets[place] + i * BLOCK, digest, anchor)
            for place in replaced
            for i, (digest, anchor) in enumerate(_PAIR.iter_unpack(self._old[place].blocks))
        ]
        rest, following = b"", 0
        for chunk in changed:
            self._check()
            data = chunk.read()  # what is sent and what is remembered come from this one copy
            rest, following = self._copy_blocks(rest + data, blocks, following)
            if len(rest) > self._steps.room:
                raise _TooLargeError
            self._new.append(known_of(data, with_blocks=True))
        self._steps.add(rest)

    def _copy_blocks(self, data: bytes, blocks: list[_Block], first: int) -> tuple[bytes, int]:
        """Gives the bytes after the last block that data has, and the block after that one."""
        view, steps, at = memoryview(data), self._steps, 0
        tried = first
        while tried < min(len(blocks), first + _MAX_MISSES):
            offset, digest, anchor = blocks[tried]
            tried += 1
            if digest_of(view[at : at + BLOCK]) != digest:
                found = _search(data, range(at + 1, at + steps.room), digest, anchor)
                if found is None:
                    continue
                steps.add(data[at:found])
                at = found
            steps.copy(offset, BLOCK)
            at, first = at + BLOCK, tried
        return data[at:], first


def _search(data: bytes, starts: range, digest: bytes, anchor: bytes) -> int | None:
    start = starts.start
    for _ in range(_TRIES):
        start = data.find(anchor, start, starts.stop + ANCHOR)
        if start < 0:
            return None
        if digest_of(data[start : start + BLOCK]) == digest:
            return start
        start += 1
    return None
