"""Goes through a tree of the session's files, without following links."""

from __future__ import annotations

import contextlib
import os
import stat
from pathlib import Path
from typing import TYPE_CHECKING, Final

from snakepit._sessions.memory import files

if TYPE_CHECKING:
    from collections.abc import Iterator

CACHE: Final = "__pycache__"
# The host removes deeper folders from a sandbox, in internal/workerdir.
_MAX_DEPTH: Final = 99
_LISTABLE: Final = stat.S_IRUSR | stat.S_IXUSR


class Walk:
    """Gives the name and the status of each file, folder and link."""

    def __init__(self, root: Path | str, *, with_caches: bool, access: int = _LISTABLE) -> None:
        """The owner gets that access to each folder, as from the host, so that none hides files."""
        self.unreadable: tuple[str, OSError] | None = None
        """A folder that was left out all the same, and why."""
        self._root = root
        self._with_caches = with_caches
        self._access = access

    def __iter__(self) -> Iterator[tuple[str, os.stat_result]]:
        with contextlib.suppress(OSError):  # the listing fails too
            self._grant(self._root, os.lstat(self._root))
        folders = [""]
        while folders:
            folder = folders.pop()
            if files.folder_limit and folder.count("/") > _MAX_DEPTH:
                continue
            try:
                yield from self._list(folder, folders)
            except (FileNotFoundError, NotADirectoryError):
                pass  # it has vanished
            except OSError as e:
                self.unreadable = folder or "./", e

    def _list(self, folder: str, later: list[str]) -> Iterator[tuple[str, os.stat_result]]:
        with os.scandir(f"{self._root}/{folder}") as entries:
            for entry in entries:
                with contextlib.suppress(FileNotFoundError):
                    status = entry.stat(follow_symlinks=False)
                    if stat.S_ISDIR(status.st_mode) and (self._with_caches or entry.name != CACHE):
                        self._grant(entry.path, status)
                        later.append(f"{folder}{entry.name}/")
                    yield folder + entry.name, status

    def _grant(self, folder: Path | str, status: os.stat_result) -> None:
        if status.st_mode & self._access != self._access:
            with contextlib.suppress(OSError):
                Path(folder).chmod(stat.S_IMODE(status.st_mode) | self._access)
