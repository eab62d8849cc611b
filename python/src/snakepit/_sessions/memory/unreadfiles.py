"""Edition 2's rule for a session's file that the adapter's import has read or looked for.

The import runs before the files arrive, so what it has concluded lacks their content. Until the
adapter has read such a file again, Python code can append to it, and can't replace it.
"""

from __future__ import annotations

import contextlib
import hashlib
import inspect
import logging
import os
import sys
import traceback
from pathlib import Path
from typing import Any, Final

from snakepit import errors
from snakepit._sessions import lookups

_PATH_IN_EVENT: Final = {"open": 0, "os.rename": 1, "os.truncate": 0}
_HINT: Final = (
    "the file is kept, and the call has run up to there; read the file in setup or a tool"
)


class UnreadFiles:
    """The files that a restore has changed behind the import's back, by their real paths."""

    def __init__(self) -> None:
        """Knows no file yet."""
        self._before: dict[Path, bytes | None] = {}
        self._unread: set[str] = set()
        self._is_watching = self._is_protecting = self._has_hook = False

    def before_restore(self, folder: Path | None) -> None:
        """Notes what the files hold. After a failed restore, the note from before it stays."""
        self._is_watching = self._is_protecting = False
        if folder is not None and not self._before:
            self._before = {folder / name: _digest(folder / name) for name in lookups.asked}

    def watch(self) -> None:
        """Notes reads from now on, since the files have come. Setup may still replace them."""
        if self._is_watching:
            return
        changed = (path for path, old in self._before.items() if _digest(path) not in (old, None))
        self._unread.update(map(os.path.realpath, changed))
        self._is_watching = True
        if self._unread and not self._has_hook:  # it slows the process down, and stays for good
            self._has_hook = True
            sys.addaudithook(self._on_event)

    def protect(self) -> None:
        """Refuses from now on what would replace an unread file."""
        self._before, self._is_protecting = {}, True

    def _on_event(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event not in _PATH_IN_EVENT or not self._unread:
            return
        given = arguments[_PATH_IN_EVENT[event]]
        path = "" if isinstance(given, int) else os.path.realpath(os.fsdecode(given))
        if path not in self._unread or _is_asked_by_sdk():
            return
        flags = arguments[2] if event == "open" else os.O_TRUNC
        reads = flags & os.O_ACCMODE != os.O_WRONLY and not flags & os.O_TRUNC
        if reads or not Path(path).exists():
            self._unread.discard(path)
        elif self._is_protecting and (flags & os.O_TRUNC or not flags & (os.O_APPEND | os.O_EXCL)):
            text = (
                f"this would replace the session's file {Path(path).name!r} unread: the adapter's "
                "import has read or looked for it, and runs before the session's files arrive"
            )
            logging.getLogger("snakepit").error("%s; %s", text, _HINT)  # the tool may catch it
            raise errors.InternalError(text, hint=_HINT)


def _is_asked_by_sdk() -> bool:
    """Checkpoints and results read files too, and the adapter learns nothing from that."""
    stack = traceback.walk_stack(inspect.currentframe())
    modules = (str(frame.f_globals.get("__name__")) for frame, _ in stack)
    asking = (name for name in modules if name not in (__name__, *lookups.PASSING_MODULES))
    return next(asking, "").startswith("snakepit.")


def _digest(path: Path) -> bytes | None:
    """Gives None for what is no readable file."""
    with contextlib.suppress(OSError):
        if path.is_file():
            with path.open("rb") as file:
                return hashlib.file_digest(file, "sha256").digest()
    return None
