"""Lists the files of a session's folder for a checkpoint, and reads them as its chunks.

A fork doesn't freeze files. So the newest ones are copied while no call runs. The others are read
beside the calls, and the checkpoint fails if a call has changed one of them meanwhile.
"""

from __future__ import annotations

import os
import stat
import time
from functools import partial
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit import errors
from snakepit._sessions.memory.accesstimes import open_unrecorded
from snakepit._sessions.memory.layout import MAX_CHUNK, MIN_PART
from snakepit._sessions.memory.mappings import mapped_inodes

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

MAX_ENTRIES: Final = 100_000
_MAX_COPY: Final = 8 << 20
# Two writes within one tick of the kernel's clock give a file the same time; in nanoseconds.
TICK: Final = 10_000_000
MIN_SIZE: Final = 4 << 10
"""The host counts each file and folder as so many bytes at least."""
OVERHEAD: Final = 5 * MIN_SIZE
"""It counts so much for the worker's own folders and its file of stacks."""

folder_limit = 0
"""The bytes beyond which the host kills this process for its files; 0 for no limit."""


def counted(size: int) -> int:
    """Gives the bytes that the host counts for a file or folder of that size."""
    return max(size, MIN_SIZE)


class Entry(msgspec.Struct, array_like=True):
    """A file, a folder or a symbolic link."""

    path: bytes
    """It's relative to the session's folder."""
    mode: int
    modified: int
    size: int = 0
    target: bytes = b""


class _Source:
    """A regular file as it was listed."""

    def __init__(self, path: bytes, listed: os.stat_result) -> None:
        self.path = path
        self.size = listed.st_size
        self.changed = listed.st_ctime_ns
        self.copy: bytes | None = None
        self.inode = listed.st_ino

    def read(self, offset: int, size: int, *, must_be_unchanged: bool) -> bytes:
        if self.copy is not None:
            return self.copy[offset : offset + size]
        try:
            descriptor = open_unrecorded(self.path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        except FileNotFoundError:
            raise self._has_changed() from None
        try:
            data = os.pread(descriptor, size, offset)
            now = os.fstat(descriptor)
        finally:
            os.close(descriptor)
        is_same = (now.st_ino, now.st_ctime_ns) == (self.inode, self.changed)
        if len(data) != size or (must_be_unchanged and not is_same):
            raise self._has_changed()
        return data

    def _has_changed(self) -> errors.Error:
        name = os.fsdecode(os.path.basename(self.path))  # noqa: PTH119  it's bytes
        text = f"the file {name!r} of the session has changed during its checkpoint"
        return errors.make("worker_busy", text, hint="ask again; the session's calls then wait")


_Piece = tuple[_Source, int, int]


class Files:
    """A session's folder at one moment between two calls."""

    def __init__(self, folder: Path, check: Callable[[], None]) -> None:
        """Lists the folder, and follows no link. check raises to stop the work."""
        self.left_out: list[str] = []
        """The names of what can't be kept."""
        self.calls_go_on = False
        self._top = os.fsencode(folder)
        self._entries: list[Entry] = []
        self._sources: list[_Source] = []
        folders = [b""]
        while folders:
            check()
            folders += self._list(folders.pop())
        self._fit_into_limit()
        self.index: Final = msgspec.msgpack.encode(self._entries)
        self.size: Final = sum(source.size for source in self._sources)
        """The bytes of all regular files."""

    def freeze(self, find_mapped: Callable[[], set[int]] = mapped_inodes) -> bool:
        """Makes sure that no later call changes the checkpoint unnoticed; False if it can't.

        Args:
            find_mapped: gives the inodes of the files that the calls may write through a mapping.
        """
        room = _MAX_COPY
        for source in sorted(self._sources, key=lambda source: -source.changed):
            if source.size <= room:
                source.copy = source.read(0, source.size, must_be_unchanged=False)
                room -= source.size
        left = [source for source in self._sources if source.copy is None]
        # A write through a mapping, as of numpy.memmap, needn't change a file's times.
        if left and not find_mapped().isdisjoint(source.inode for source in left):
            return False
        newest = max((source.changed for source in left), default=0)
        time.sleep(min(max(newest + TICK - time.time_ns(), 0), TICK) / 1e9)
        self.calls_go_on = True
        return True

    def chunks(self) -> Iterator[Callable[[], bytes]]:
        """Gives a function for each chunk, which reads it."""
        for start in range(0, len(self.index), MAX_CHUNK):
            yield partial(bytes, memoryview(self.index)[start : start + MAX_CHUNK])
        for pieces in self._pieces():
            yield partial(self._read, pieces)

    def _list(self, folder: bytes) -> list[bytes]:
        """Adds the entries of one folder, and gives the folders among them."""
        try:
            names = sorted(os.listdir(self._top + b"/" + folder))  # noqa: PTH208  it's bytes
        except FileNotFoundError:
            return []
        except OSError:
            self._leave_out(folder)
            return []
        if len(self._entries) + len(names) > MAX_ENTRIES:
            self._leave_out(folder)
            return []
        added = (self._add(folder + name) for name in names)
        return [entry.path + b"/" for entry in added if entry and stat.S_ISDIR(entry.mode)]

    def _fit_into_limit(self) -> None:
        """Leaves out the largest files beyond the limit. The host would kill their restore."""
        if not folder_limit:
            return
        excess = sum(counted(entry.size) for entry in self._entries) + OVERHEAD - folder_limit
        if excess <= 0:
            return
        excess += OVERHEAD  # for what a new worker writes
        names = set()
        for source in sorted(self._sources, key=lambda source: -source.size):
            if excess <= 0:
                break
            excess -= counted(source.size)
            names.add(source.path.removeprefix(self._top + b"/"))
        for name in sorted(names):
            self._leave_out(name)
        paths = {self._top + b"/" + name for name in names}
        self._entries = [entry for entry in self._entries if entry.path not in names]
        self._sources = [source for source in self._sources if source.path not in paths]

    def _target_of(self, link: bytes) -> bytes:
        """Makes a link into the folder relative, since the folder will have another path."""
        target = os.readlink(link)  # noqa: PTH115  it's bytes
        if not (target + b"/").startswith(self._top + b"/"):
            return target
        upwards = b"../" * link.removeprefix(self._top + b"/").count(b"/")
        return upwards + target.removeprefix(self._top).lstrip(b"/") or b"."

    def _add(self, name: bytes) -> Entry | None:
        path = self._top + b"/" + name
        try:
            found = os.lstat(path)
            entry = Entry(name, found.st_mode, found.st_mtime_ns)
            if stat.S_ISLNK(found.st_mode):
                entry.target = self._target_of(path)
            elif stat.S_ISREG(found.st_mode):
                os.close(open_unrecorded(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK))
                entry.size = found.st_size
                self._sources.append(_Source(path, found))
            elif not stat.S_ISDIR(found.st_mode):
                return None  # a socket or a pipe holds no data
        except FileNotFoundError:
            return None
        except OSError:
            self._leave_out(name)
            return None
        self._entries.append(entry)
        return entry

    def _leave_out(self, name: bytes) -> None:
        self.left_out.append("./" + name.decode(errors="replace")[:200])

    def _pieces(self) -> Iterator[list[_Piece]]:
        """Gives the pieces of each chunk: the small files first, and then the large ones."""
        shared: list[_Piece] = []
        size = 0
        for source in self._sources:
            if not 0 < source.size < MIN_PART:
                continue
            if size + source.size > MAX_CHUNK:
                yield shared
                shared, size = [], 0
            shared.append((source, 0, source.size))
            size += source.size
        if shared:
            yield shared
        for source in self._sources:
            if source.size >= MIN_PART:
                for offset in range(0, source.size, MAX_CHUNK):
                    yield [(source, offset, min(MAX_CHUNK, source.size - offset))]

    def _read(self, pieces: list[_Piece]) -> bytes:
        return b"".join(
            source.read(offset, size, must_be_unchanged=self.calls_go_on)
            for source, offset, size in pieces
        )
