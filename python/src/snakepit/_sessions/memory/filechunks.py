"""Cuts a session's regular files into chunks, and reads those that may have changed.

A chunk's *key* stands for the inodes, sizes and ctimes of its files. If these had settled when the
chunk was read, the same key means the same digest.
"""

from __future__ import annotations

import os
import zlib
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit import errors
from snakepit._sessions.memory.accesstimes import open_unrecorded
from snakepit._sessions.memory.digests import digest_of
from snakepit._sessions.memory.layout import MAX_CHUNK, MIN_PART

if TYPE_CHECKING:
    from collections.abc import Iterator

# About so many small files share a chunk. Their names decide the cuts, so a change moves no others.
_FILES_IN_CHUNK: Final = 64


class Source:
    """A regular file as it was listed."""

    __slots__ = ("changed", "copy", "device", "inode", "must_be_unchanged", "name", "path", "size")

    def __init__(self, name: bytes, path: bytes, listed: os.stat_result) -> None:
        """Takes its name in the session's folder, and its whole path."""
        self.name, self.path = name, path
        self.size = listed.st_size
        self.changed = listed.st_ctime_ns
        self.device, self.inode = listed.st_dev, listed.st_ino
        self.copy: bytes | None = None
        self.must_be_unchanged = False

    def read(self, offset: int, size: int) -> bytes:
        """Gives some of its bytes.

        Raises:
            ExhaustedError: worker_busy. It has changed.
        """
        if self.copy is not None:
            return self.copy[offset : offset + size]
        try:
            descriptor = open_unrecorded(self.path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        except FileNotFoundError:
            raise self._has_changed() from None
        try:
            data = os.pread(descriptor, size, offset)
            if len(data) != size or (self.must_be_unchanged and not self._is(os.fstat(descriptor))):
                raise self._has_changed()
        finally:
            os.close(descriptor)
        return data

    def _is(self, now: os.stat_result) -> bool:
        return (now.st_ino, now.st_ctime_ns) == (self.inode, self.changed)

    def _has_changed(self) -> errors.Error:
        name = os.fsdecode(os.path.basename(self.path))  # noqa: PTH119  it's bytes
        text = f"the file {name!r} of the session has changed during its checkpoint"
        return errors.make("worker_busy", text, hint="ask again; the session's calls then wait")


class FileChunk:
    """Some small files, or a stretch of a large one."""

    __slots__ = ("_offset", "key", "size", "sources")

    def __init__(self, sources: list[Source], offset: int = 0) -> None:
        """Takes the offset of a stretch."""
        self.sources = sources
        self.size = min(sum(source.size for source in sources) - offset, MAX_CHUNK)
        stamps = [(source.device, source.inode, source.changed, source.size) for source in sources]
        self.key = digest_of(msgspec.msgpack.encode((offset, stamps)))
        self._offset = offset

    def read(self) -> bytes:
        """Gives its bytes, or raises as Source.read does."""
        return b"".join([s.read(self._offset, min(s.size, self.size)) for s in self.sources])


def chunks_of(sources: list[Source]) -> Iterator[FileChunk]:
    """Gives those of the small files first, and then those of the large ones."""
    shared: list[Source] = []
    size = 0
    for source in sources:
        if not 0 < source.size < MIN_PART:
            continue
        is_cut = size + source.size > MAX_CHUNK or zlib.crc32(source.name) % _FILES_IN_CHUNK == 0
        if shared and is_cut:
            yield FileChunk(shared)
            shared, size = [], 0
        shared.append(source)
        size += source.size
    if shared:
        yield FileChunk(shared)
    for source in sources:
        if source.size >= MIN_PART:
            yield from (FileChunk([source], at) for at in range(0, source.size, MAX_CHUNK))
