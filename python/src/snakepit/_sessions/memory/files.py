"""Lists the files of a session's folder for a checkpoint, and reads them as its chunks.

Files that surely are as at the last checkpoint aren't read; filestamps has the rule.

A fork doesn't freeze files. So if calls are to go on, the newest ones are copied while no call
runs. The others are read beside the calls, and the checkpoint fails if a call has changed one of
them meanwhile.
"""

from __future__ import annotations

import os
import stat
import time
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit._sessions.memory import filestamps
from snakepit._sessions.memory.accesstimes import open_unrecorded
from snakepit._sessions.memory.digests import Chunk, digest_of
from snakepit._sessions.memory.filechunks import Source, chunks_of
from snakepit._sessions.memory.filestamps import TICK, Writers
from snakepit._sessions.memory.layout import MAX_CHUNK
from snakepit._sessions.memory.mappings import mapped_inodes

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

MAX_ENTRIES: Final = 100_000
_MAX_COPY: Final = 8 << 20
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


class Files:
    """A session's folder at one moment between two calls."""

    def __init__(
        self,
        folder: Path,
        check: Callable[[], None],
        known: dict[bytes, bytes],
        writers: Writers | None = None,
    ) -> None:
        """Lists the folder, and follows no link.

        Args:
            folder: the session's folder.
            check: raises to stop the work.
            known: what digests had at an earlier checkpoint; empty to read all files.
            writers: those of the files; None if they are this worker and its children.
        """
        writers = writers or Writers(time.time_ns(), filestamps.writers_of_worker)
        self.left_out: list[str] = []
        """The names of what can't be kept."""
        self._top = os.fsencode(folder)
        self._user = os.geteuid()
        self._entries: list[Entry] = []
        self._sources: list[Source] = []
        folders = [b""]
        while folders:
            check()
            folders += self._list(folders.pop())
        self._fit_into_limit()
        self.index: Final = msgspec.msgpack.encode(self._entries)
        self.size: Final = sum(source.size for source in self._sources)
        """The bytes of all regular files."""
        self._chunks = list(chunks_of(self._sources))
        self.digests: Final = {c.key: known[c.key] for c in self._chunks if c.key in known}
        """Those of the chunks whose files have settled, by their keys. chunks adds to them."""
        self.has_skipped: Final = bool(self.digests)
        """Whether a file is taken for unchanged without being read."""
        self._unknown = list({s for c in self._chunks if c.key not in known for s in c.sources})
        self._settled = filestamps.settled(self._top, self._unknown, writers)

    def freeze(self, find_mapped: Callable[[], set[int]] = mapped_inodes) -> bool:
        """Makes sure that no later call changes the checkpoint unnoticed; False if it can't.

        Args:
            find_mapped: gives the inodes of the files that the calls may write through a mapping.
        """
        room = _MAX_COPY
        for source in sorted(self._unknown, key=lambda source: -source.changed):
            if source.size <= room:
                source.copy = source.read(0, source.size)
                room -= source.size
        left = [source for source in self._unknown if source.copy is None]
        # A write through a mapping, as of numpy.memmap, needn't change a file's times.
        if left and not find_mapped().isdisjoint(source.inode for source in left):
            return False
        newest = max((source.changed for source in left), default=0)
        time.sleep(min(max(newest + TICK - time.time_ns(), 0), TICK) / 1e9)
        for source in self._sources:
            source.must_be_unchanged = True
        return True

    def chunks(self, check: Callable[[], None]) -> Iterator[Chunk]:
        """Gives those of the list, and then those of the files. check raises to stop the work."""
        for start in range(0, len(self.index), MAX_CHUNK):
            piece = memoryview(self.index)[start : start + MAX_CHUNK]
            yield Chunk(len(piece), digest_of(piece), piece.tobytes)
        for chunk in self._chunks:
            digest = self.digests.get(chunk.key)
            if digest is None:
                check()
                digest = digest_of(chunk.read())
                if self._settled.issuperset(chunk.sources):
                    self.digests[chunk.key] = digest
            yield Chunk(chunk.size, digest, chunk.read)

    def largest(self) -> tuple[str, int]:
        """Gives the name and the size of the largest file."""
        found = max(self._sources, key=lambda source: source.size, default=None)
        return ("", 0) if found is None else (found.name.decode(errors="replace"), found.size)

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
            names.add(source.name)
        for name in sorted(names):
            self._leave_out(name)
        self._entries = [entry for entry in self._entries if entry.path not in names]
        self._sources = [source for source in self._sources if source.name not in names]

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
                if found.st_uid != self._user or not found.st_mode & stat.S_IRUSR:
                    os.close(open_unrecorded(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK))
                entry.size = found.st_size
                self._sources.append(Source(name, path, found))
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
