"""The files that an adapter's setup has used in a session's folder, before a restore writes there.

Code that has read such a file or has it open may miss its new content, and write the old over it.
"""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import logging
import os
import stat
import struct
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from snakepit import errors
from snakepit._sessions import descriptors, journals
from snakepit._sessions.memory import mappings
from snakepit._sessions.memory.accesstimes import open_unrecorded

_COUNTERS: Final = slice(24, 40)  # in SQLite's header
_FLOCK: Final = struct.Struct("hhqqi4x")
_MAX_NAMED: Final = 5
_ADVICE: Final = (
    "setup runs before a session's files arrive, so look for them and open them in a tool, "
    "and keep the worker's own files in TMPDIR"
)


@dataclass(slots=True)
class _File:
    """How the worker uses a file, and what that holds."""

    digest: bytes | None = None
    head: bytes = b""
    is_mapped: bool = False
    appenders: list[int] = field(default_factory=list[int])
    writers: list[int] = field(default_factory=list[int])
    """The descriptors that only write, each at its own position."""
    is_updated: bool = False
    """It's open for reading and writing at any place."""
    has_lock: bool = False
    has_write_lock: bool = False

    def has_changed(self, path: Path) -> bool:
        """Tells whether it has other content now."""
        return _digest(path) not in (self.digest, None)

    def is_written(self) -> bool:
        """Tells whether it's open for writing in any way."""
        return self.is_mapped or self.is_updated or bool(self.appenders or self.writers)


class SetupFiles:
    """Compares the folder before and after a worker's first restore."""

    def __init__(self, advice: str = _ADVICE) -> None:
        """Takes the end of each message."""
        self._advice = advice
        self._folder = Path()
        self._files: dict[Path, _File] | None = None

    def note(self, folder: Path | None, *, only_written: bool = False) -> None:
        """Looks at the folder before a restore, unless it has been looked at or forgotten.

        With only_written, it leaves out the files that aren't open for writing.
        """
        if self._files is not None or folder is None:
            return
        files = _survey(folder)
        if only_written:
            files = {path: file for path, file in files.items() if file.is_written()}
        self._folder, self._files = folder, files

    def is_appended_to(self, path: Path) -> bool:
        """Tells whether a file was open for appending at the note, as a log is."""
        return bool((self._files or {}).get(path, _File()).appenders)

    def forget(self) -> None:
        """Takes all files for the session's own from now on."""
        self._files = {}

    def check(self) -> None:
        """Warns of the files of setup that a restore has changed.

        A file that setup has left open for appending or mapped for writing goes on with the
        restored content. A mapping keeps its length, and what setup has left in a buffer is written
        once more. A file that is open in SQLite goes on too, unless SQLite wouldn't notice the
        change, as with ``locking_mode=exclusive``.

        Raises:
            InternalError: the worker would go on with the old content. Later checks raise it too.
        """
        endangered, stale = [], []
        before = self._files or {}
        for path, file in before.items():
            if not os.path.lexists(path) and file.is_written():
                stale.append(path)  # the checkpoint lacks it, and later writes go nowhere
            if not file.has_changed(path):
                continue
            if file.appenders and _is_log_of_duckdb(path):
                endangered.append(path)
                continue
            if _is_noticed_by_sqlite(path, before):
                continue
            for fd in file.appenders + file.writers:
                _seek_to_end(fd, path)
            if file.is_updated:
                endangered.append(path)
            elif file.writers or not file.is_written():
                stale.append(path)
        if endangered:
            names = named(endangered, self._folder)
            text = (
                f"the adapter's setup has opened {names}, "
                "so the worker would miss or overwrite what the session's checkpoint has there"
            )
            raise errors.InternalError(text, hint=f"the checkpoint is kept; {self._advice}")
        if stale:
            logging.getLogger("snakepit").warning(
                "a restore has changed or removed %s, which the adapter's setup has used; %s",
                named(stale, self._folder),
                self._advice,
            )
        self.forget()


def named(paths: list[Path], folder: Path) -> str:
    """Lists a few files of a folder for a message."""
    names = sorted(repr(os.path.relpath(path, folder)) for path in paths)
    return ", ".join(names[:_MAX_NAMED]) + (" and more" if len(names) > _MAX_NAMED else "")


def _is_log_of_duckdb(path: Path) -> bool:
    """DuckDB doesn't read its log again, and would append to it what can't be replayed."""
    return path.suffix == ".wal" and journals.is_duckdb(_head(path.with_suffix("")))


def _survey(folder: Path) -> dict[Path, _File]:
    files: dict[Path, _File] = {}
    by_inode: dict[tuple[int, int], _File] = {}
    for parent, _, names in os.walk(folder):
        for path in (Path(parent, name) for name in names):
            with contextlib.suppress(OSError):  # it has vanished
                status = path.lstat()
                if stat.S_ISREG(status.st_mode):
                    files[path] = by_inode.setdefault((status.st_dev, status.st_ino), _File())
    if not files:
        return files
    mapped = mappings.mapped_inodes()
    for fd, status in descriptors.opened(standard=(1, 2)):
        if (file := by_inode.get((status.st_dev, status.st_ino))) is not None:
            with contextlib.suppress(OSError):  # a thread has closed it
                _note_descriptor(file, fd, is_mapped=status.st_ino in mapped)
    for path, file in files.items():  # last, since closing a file ends the process's locks on it
        file.digest, file.head = _digest(path), _head(path)
    return files


def _note_descriptor(file: _File, fd: int, *, is_mapped: bool) -> None:
    flags = fcntl.fcntl(fd, fcntl.F_GETFL)
    if flags & os.O_ACCMODE == os.O_RDONLY:
        return
    if is_mapped:
        file.is_mapped = True
    elif flags & os.O_APPEND:
        file.appenders.append(fd)
    elif flags & os.O_ACCMODE == os.O_WRONLY:
        file.writers.append(fd)
    else:
        file.is_updated = True
    file.has_lock |= _would_block(fd, fcntl.F_WRLCK)
    file.has_write_lock |= _would_block(fd, fcntl.F_RDLCK)


def _would_block(fd: int, lock: int) -> bool:
    """Tells whether a lock on the file is in the way. Only Linux counts the process's own."""
    with contextlib.suppress(OSError):
        if (command := getattr(fcntl, "F_OFD_GETLK", None)) is not None:
            found = fcntl.fcntl(fd, command, _FLOCK.pack(lock, os.SEEK_SET, 0, 0, 0))
            return bool(_FLOCK.unpack(found)[0] != fcntl.F_UNLCK)
    return False


def _seek_to_end(fd: int, path: Path) -> None:
    with contextlib.suppress(OSError):  # a thread has closed it
        if os.path.samestat(os.fstat(fd), path.lstat()):
            os.lseek(fd, 0, os.SEEK_END)


def _is_noticed_by_sqlite(path: Path, before: dict[Path, _File]) -> bool:
    """Unless it keeps a lock, SQLite drops its cache when a counter or its log's index changes."""
    end = next((end for end in journals.OF_SQLITE if path.name.endswith(end)), "")
    database = path.with_name(path.name.removesuffix(end) or path.name)
    head, index = _head(database), Path(f"{database}-shm")
    if not journals.is_sqlite(head) or database not in before:
        return False
    old = before[database]
    if index in before:  # with a log, each connection has a lock for reading
        return not old.has_write_lock and _digest(index) not in (before[index].digest, None)
    return not old.has_lock and head[_COUNTERS] != old.head[_COUNTERS]


def _head(path: Path) -> bytes:
    with contextlib.suppress(OSError):
        if stat.S_ISREG(path.lstat().st_mode):
            with os.fdopen(open_unrecorded(path), "rb") as file:
                return file.read(_COUNTERS.stop)
    return b""


def _digest(path: Path) -> bytes | None:
    """Gives None for what is no readable file."""
    with contextlib.suppress(OSError):
        if stat.S_ISREG(path.lstat().st_mode):
            with os.fdopen(open_unrecorded(path), "rb") as file:
                return hashlib.file_digest(file, "sha256").digest()
    return None
