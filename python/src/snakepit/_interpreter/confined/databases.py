"""Closes the connections to SQLite files whose locks have died with the last kernel.

Such a connection trusts its cached pages and its journal, though the file has moved on. So it must
close without reading, writing or removing anything. The next connection then recovers the file as
after any crash.
"""

from __future__ import annotations

import contextlib
import gc
import io
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from snakepit._interpreter.confined import openfiles
from snakepit._interpreter.fileids import identity_of
from snakepit._sessions import journals

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit._interpreter.fileids import Identity

SQLITE_LOCKS: Final = range(1 << 30, (1 << 30) + 512)
"""The bytes of a database that SQLite locks."""


def is_duckdb(fd: int) -> bool:
    """Tells whether a descriptor is that of a database of DuckDB."""
    try:
        return journals.is_duckdb(os.pread(fd, journals.HEAD, 0))
    except OSError:
        return False


def may_be_spill(fd: int, name: str) -> bool:
    """Tells whether SQLite or DuckDB may keep pages in a file that don't fit into its cache.

    Args:
        fd: a descriptor of the file.
        name: its name or its path.
    """
    if openfiles.access(fd) != os.O_RDWR:
        return False
    is_of_sqlite = "_sqlite3" in sys.modules and os.fstat(fd).st_nlink == 0
    is_of_duckdb = "duckdb" in sys.modules and "duckdb_temp_" in name
    return is_of_duckdb or (is_of_sqlite and not _has_file_object(fd))


def _has_file_object(fd: int) -> bool:
    files = (found for found in gc.get_objects() if type(found) is io.FileIO)
    return any(not file.closed and os.path.sameopenfile(file.fileno(), fd) for file in files)


def cut_off(descriptors: dict[int, Identity], files: set[Identity]) -> None:
    """Takes these files' descriptors out of the table, and makes each use of them fail."""
    for fd in [fd for fd, identity in descriptors.items() if identity in files]:
        # It isn't /dev/null, since SQLite removes a journal that seems to be empty.
        dead = os.open(__file__, getattr(os, "O_PATH", os.O_RDONLY))
        os.dup2(dead, fd, inheritable=False)
        os.close(dead)
        del descriptors[fd]


def close_sqlite(descriptors: dict[int, Identity], files: set[Identity]) -> bool:
    """Closes the connections to files that are cut off; False if one may be left."""
    sqlite = sys.modules.get("_sqlite3")
    if sqlite is None:
        return False
    connections = [
        found for found in gc.get_objects() if issubclass(type(found), sqlite.Connection)
    ]
    closed: set[Identity | None] = set()
    try:
        for connection in connections:
            paths = _paths(sqlite, connection)
            stale = {
                name: path
                for name, path in paths.items()
                if path and identity_of(path) in {*files, None}
            }
            if not stale:
                continue
            ends = (*journals.OF_SQLITE, "-shm")
            beside = [identity_of(path + end) for path in stale.values() for end in ends]
            cut_off(descriptors, set(filter(None, beside)))
            with contextlib.ExitStack() as stack:
                for log in (path + end for path in stale.values() for end in journals.OF_SQLITE):
                    stack.enter_context(_preserved(Path(log)))
                _close(sqlite, connection, list(stale), is_in_memory=not paths["main"])
            closed.update(map(identity_of, stale.values()))
    except (sqlite.Error, OSError):
        return False
    return files <= closed


def _paths(sqlite: Any, connection: Any) -> dict[str, str]:
    """Gives the file of each of a connection's databases, or "" for one in memory."""
    try:
        rows = sqlite.Cursor(connection).execute("pragma database_list").fetchall()
    except sqlite.ProgrammingError as e:
        if "thread" in str(e):  # only the thread that has made it could close it
            raise
        return {}  # it's closed
    return {os.fsdecode(name): os.fsdecode(path) for _, name, path in rows}


def _close(sqlite: Any, connection: Any, stale: list[str], *, is_in_memory: bool) -> None:
    """Only detaches the files from a database in memory."""
    for found in gc.get_referrers(connection):
        if issubclass(type(found), sqlite.Cursor):  # its statement would keep the file open
            sqlite.Cursor.close(found)
    if not is_in_memory:
        sqlite.Connection.close(connection)
        return
    sqlite.Connection.rollback(connection)
    for name in stale:
        sqlite.Cursor(connection).execute("detach ?", (name,))


@contextlib.contextmanager
def _preserved(log: Path) -> Iterator[None]:
    """Puts a log back if SQLite removes it. It may be a newer one than the connection knows."""
    if not log.exists():
        yield
        return
    link = log.with_name(f".{os.urandom(8).hex()}")
    link.hardlink_to(log)
    try:
        yield
    finally:
        with contextlib.suppress(FileExistsError):
            log.hardlink_to(link)
        link.unlink()
