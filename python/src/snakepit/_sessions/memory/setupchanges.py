"""Finds what an adapter's setup has done to the files that a restore has put in its folder."""

from __future__ import annotations

import contextlib
import os
import stat
import time
from pathlib import Path
from typing import Final

from snakepit._sessions import journals
from snakepit._sessions.memory import filestamps

_LOGS: Final = (*journals.OF_SQLITE, ".wal")


class Restored:
    """A folder as it is between the restore and setup."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._before = _stamps(folder)
        time.sleep(filestamps.TICK / 1e9)  # so that each write gives its file another time

    def changes(self) -> tuple[list[Path], list[Path]]:
        """Gives what is changed or gone, and the new files.

        A database also changes by a new log. What only a connection to it has made doesn't count.
        """
        now = _stamps(self._folder)
        new = now.keys() - self._before.keys()
        added = [path for path in new if path.is_file() and not _is_of_connection(path)]
        logged = {Path(str(path).removesuffix(end)) for path in added for end in _LOGS}
        return [p for p, was in self._before.items() if now.get(p) != was or p in logged], added


def _is_of_connection(path: Path) -> bool:
    return path.name.endswith("-shm") or (path.name.endswith(_LOGS) and not path.stat().st_size)


def _stamps(folder: Path) -> dict[Path, tuple[int, ...]]:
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
