"""Judges which files an adapter's setup has relied on, before the session's files are there."""

from __future__ import annotations

import os
import re
import traceback
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions.lookups import Lookups, asking_frame, is_missing
from snakepit._sessions.ownmodules import is_installed

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path
    from types import FrameType

# Only the names of its functions tell why a library looks for a file.
_READING: Final = re.compile(r"(?<![a-z])(read|load|scan)")
_WRITING: Final = re.compile(r"save|[Ww]rit|dump|\bto_")
_MAX_NAMED: Final = 5


class SetupReads(Lookups):
    """What Python code has asked for. Reads by C code and by other processes aren't seen."""

    def __init__(self) -> None:
        """Knows no file yet."""
        super().__init__()
        self.paths: set[Path] = set()
        """What was opened to be read or made anew, looked for by a reader, or found missing."""
        self.missed_by_writers: set[Path] = set()
        """What a library's function for writing has found missing. Such a function looks first."""
        self.shelves: set[Path] = set()
        """What dbm has tried to open. From Python 3.13 on, a shelf is a database of SQLite."""

    def note(self) -> str | None:
        """Tells ``snakepit doctor`` of these files, if there are any."""
        asked = self.paths | self.missed_by_writers
        names = sorted(repr(os.path.relpath(path, self._folder)) for path in asked)
        if not names:
            return None
        named = ", ".join(names[:_MAX_NAMED]) + (" and more" if len(names) > _MAX_NAMED else "")
        return (
            f"setup has asked for {named} in the session's folder, so a session whose checkpoint "
            "has other content there may be refused; edition 2 runs setup after its files come"
        )

    @override
    def _note_read(self, path: Any) -> None:
        super()._note_read(path)
        found = self._in_folder(path)
        self.paths.update(found)
        if found and (asker := asking_frame()) and asker.f_globals.get("__name__") == "dbm":
            self.shelves.update(found)

    @override
    def _note_lookup(self, path: Any, *_more: Any, **options: Any) -> None:
        super()._note_lookup(path, **options)
        found = self._in_folder(path)
        if not found or options.get("dir_fd") is not None or (asker := asking_frame()) is None:
            return
        calls = " ".join(self._library_calls(asker))
        if _READING.search(calls):  # C code may do the read, as for Parquet
            self.paths.update(found)
        elif is_missing(path):
            (self.missed_by_writers if _WRITING.search(calls) else self.paths).update(found)

    def _library_calls(self, asker: FrameType) -> Iterator[str]:
        """Names the functions of libraries that stand between the adapter and a lookup."""
        for frame, _ in traceback.walk_stack(asker):
            package = str(frame.f_globals.get("__name__")).partition(".")[0]
            if package in (self._package, "snakepit") or not is_installed(frame.f_code.co_filename):
                return
            yield frame.f_code.co_qualname
