"""Keeps a session's files as they were while a restore imports the session's own modules again.

Such a module is often a script, which writes its results when it's imported.
"""

from __future__ import annotations

import contextlib
import stat
from typing import TYPE_CHECKING, Final, Self

from snakepit._interpreter.confined import openfiles
from snakepit._interpreter.plain import cut

if TYPE_CHECKING:
    from snakepit._interpreter.confined.folder import Folder

# So many bytes of the smallest files are copied before the first of these imports.
_MAX_COPY: Final = 64 << 20

_IMPORTED: Final = (
    "The session's own modules have run again, as their files are now: {}. What they hold is "
    "as that import has made it, and their functions use that."
)
_CHANGED: Final = "That import has made, changed or removed these files, or has them open: {}."


class Reimports:
    """Puts files back at the end of a ``with`` block in which modules have run."""

    def __init__(self, folder: Folder, buffers: openfiles.WriteBuffers) -> None:
        """Takes a folder whose last scan has the files that are to stay."""
        self.notes: list[str] = []
        """They are set at the end of the block."""
        self._folder = folder
        self._buffers = buffers
        self._modules: dict[str, None] = {}
        self._known = folder.known()
        self._copies: dict[str, bytes] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if not self._modules:
            return
        self._buffers.flush()
        failed = [name for name in self._differences() if not self._put_back(name)]
        self._folder.changes()
        self.notes.append(_IMPORTED.format(cut(", ".join(self._modules), 256)))
        if failed:
            self.notes.append(_CHANGED.format(cut(", ".join(map(repr, failed)), 1024)))

    def expect(self, name: str) -> None:
        """Notes a module of the session's folder that is about to run."""
        if not self._modules:
            self._copy_files()
        self._modules[name] = None

    def _copy_files(self) -> None:
        room = _MAX_COPY
        changed = set(self._differences())  # by an attempt that has died
        for name, (size, *_) in sorted(self._known.items(), key=lambda item: item[1]):
            room -= size
            if room < 0:
                return
            if name not in changed:
                with contextlib.suppress(OSError, MemoryError):
                    self._copies[name] = (self._folder.path / name).read_bytes()

    def _differences(self) -> list[str]:
        """Gives the files that are new, changed or removed."""
        now = self._folder.scan()
        return sorted(
            name for name in {*now, *self._known} if now.get(name) != self._known.get(name)
        )

    def _put_back(self, name: str) -> bool:
        """Leaves a new file, since the module may need it. Writes through no link."""
        file = self._folder.path / name
        if name not in self._copies or file.parent.resolve() != file.parent:
            return False
        has_writer = False
        try:
            file.parent.mkdir(parents=True, exist_ok=True)
            with contextlib.suppress(FileNotFoundError):
                found = file.lstat()
                if not stat.S_ISREG(found.st_mode) or found.st_nlink > 1:
                    has_writer = openfiles.seek_writers_to_end(found)
                    file.unlink()
            file.write_bytes(self._copies[name])  # in place, since the module may have it open
            return not (has_writer or openfiles.seek_writers_to_end(file.stat()))
        except OSError:
            return False
