"""Finds what an adapter's setup has done to the files that a restore has put in its folder."""

from __future__ import annotations

import contextlib
import os
import stat
import time
from pathlib import Path
from typing import Final

from snakepit._sessions import journals
from snakepit._sessions.memory import files
from snakepit._sessions.memory.setupfiles import head_of

_BESIDE_SQLITE: Final = (*journals.OF_SQLITE, "-shm")


class Restored:
    """A folder as it is between the restore and setup."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._tables = {path: _filled_tables(path) for path in stamps(folder) if is_sqlite(path)}
        self._stamps = stamps(folder)
        time.sleep(files.TICK / 1e9)  # so that each write gives its file another time

    def damaged(self) -> list[Path]:
        """Gives what is changed or gone. A database of SQLite counts if a table has lost all rows.

        So a schema can grow, as setup usually has it do.
        """
        now = stamps(self._folder)
        changed = {self._whole(path) for path, was in self._stamps.items() if now.get(path) != was}
        return sorted(path for path in changed if not self._has_its_rows(path))

    def added(self) -> list[Path]:
        """Gives the new files, without those that SQLite keeps beside a restored database."""
        new = (self._whole(path) for path in stamps(self._folder) if path.is_file())
        return sorted(set(new) - self._stamps.keys())

    def _whole(self, path: Path) -> Path:
        """Gives the database to which a log belongs, and any other path as it is."""
        owners = (Path(str(path).removesuffix(end)) for end in _BESIDE_SQLITE)
        return next((owner for owner in owners if owner in self._tables), path)

    def _has_its_rows(self, path: Path) -> bool:
        before = self._tables.get(path)
        after = None if before is None else _filled_tables(path)
        return before is not None and after is not None and before <= after


def is_sqlite(path: Path) -> bool:
    """Tells a database of SQLite. It ends this process's locks on the file."""
    return journals.is_sqlite(head_of(path))


def _filled_tables(database: Path) -> set[str] | None:
    """Gives the tables that have rows, or None if the database can't be read."""
    import sqlite3  # noqa: PLC0415  a Python may be built without it

    listing = "select name from sqlite_master where type = 'table' and rootpage > 0"
    uri = f"{database.absolute().as_uri()}?mode=rw"
    try:
        with contextlib.closing(sqlite3.connect(uri, uri=True, timeout=0)) as db:
            names = [name.replace('"', '""') for (name,) in db.execute(listing)]
            return {n for n in names if db.execute(f'select 1 from "{n}" limit 1').fetchall()}  # noqa: S608  it's quoted
    except sqlite3.Error:
        return None


def stamps(folder: Path) -> dict[Path, tuple[int, ...]]:
    """Gives each entry a value that changes with it. A folder's stays when it gets a new file."""
    found: dict[Path, tuple[int, ...]] = {}
    for parent, folders, names in os.walk(folder):
        for path in (Path(parent, name) for name in folders + names):
            with contextlib.suppress(OSError):  # it has vanished
                status = path.lstat()
                found[path] = (status.st_mode,)
                if not stat.S_ISDIR(status.st_mode):
                    found[path] += (status.st_ino, status.st_size, status.st_ctime_ns)
    return found
