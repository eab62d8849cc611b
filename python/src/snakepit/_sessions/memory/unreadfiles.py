"""The rule for a session's file that the adapter's import has read or looked for.

The import runs before the files arrive, so what it has concluded lacks their content. Until the
adapter has read such a file again, Python code can append to it, and can't replace it. Where
the file's time of access can't tell of a read by C code or a child, replacing only logs an error.
"""

from __future__ import annotations

import contextlib
import hashlib
import inspect
import logging
import os
import sys
import traceback
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors
from snakepit._sessions import lookups
from snakepit._sessions.memory import accesstimes

if TYPE_CHECKING:
    from collections.abc import Iterator

_PATH_IN_EVENT: Final = {"open": 0, "os.rename": 1, "os.truncate": 0}
_CAUSE: Final = (
    "the adapter's import has read or looked for it, and runs before the session's files arrive"
)
_ADVICE: Final = "read the file in setup or a tool"
_HINT: Final = f"the file is kept, and the call has run up to there; {_ADVICE}"

_logger: Final = logging.getLogger("snakepit")


@dataclass(slots=True)
class _Restored:
    """A file as the restore has left it."""

    status: os.stat_result
    shows_reads: bool
    """A read that Python doesn't see changes its time of access, and nothing else has."""
    may_be_template: bool
    """The import may have meant another file of that name."""

    def is_used(self, path: str, *, or_changed: bool = False) -> bool:
        """Tells whether the file has been read or removed since."""
        now = _status(path)
        if now is None or (or_changed and now.st_ctime_ns != self.status.st_ctime_ns):
            return True
        return self.shows_reads and now.st_atime_ns != self.status.st_atime_ns


class UnreadFiles:
    """The files that a restore has changed behind the import's back, by their real paths."""

    def __init__(self) -> None:
        """Knows no file yet."""
        self._folder: Path | None = None
        self._before: dict[Path, bytes | None] = {}
        self._unread: dict[str, _Restored] = {}
        self._has_files = self._is_protecting = self._has_hook = False

    def before_restore(self, folder: Path | None) -> None:
        """Notes what the files hold. After a failed restore, the note from before it stays."""
        self._folder = folder
        self._has_files = self._is_protecting = False
        if folder is not None and not self._before:
            self._before = {folder / name: _digest(folder / name) for name in lookups.asked}

    @contextlib.contextmanager
    def arriving(self) -> Iterator[None]:
        """Surrounds each writing of the files. A second one puts back what setup has changed."""
        known = list(self._unread.items())
        paths = {p for p, file in known if not file.is_used(p, or_changed=self._has_files)}
        yield
        if not self._has_files:
            changed = (path for path, old in self._before.items() if _differs(path, old))
            paths.update(map(os.path.realpath, changed))
        self._has_files = True
        self._watch(paths)

    def protect(self) -> None:
        """Refuses from now on what would replace an unread file."""
        self._before, self._is_protecting = {}, True

    def _watch(self, paths: set[str]) -> None:
        self._unread = {}
        if not paths or self._folder is None:
            return
        are_recorded = accesstimes.are_recorded(self._folder)
        templates = {os.path.realpath(self._folder / name) for name in lookups.maybe_templates}
        for path in paths:
            if (status := _status(path)) is not None:
                is_first_read_due = status.st_atime_ns <= status.st_ctime_ns
                shows_reads = are_recorded and is_first_read_due
                self._unread[path] = _Restored(status, shows_reads, path in templates)
        if not self._has_hook:  # it slows the process down, and stays for good
            self._has_hook = True
            sys.addaudithook(self._on_event)

    def _on_event(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event not in _PATH_IN_EVENT or not self._unread:
            return
        given = arguments[_PATH_IN_EVENT[event]]
        path = "" if isinstance(given, int) else os.path.realpath(os.fsdecode(given))
        file = self._unread.get(path)
        if file is None:
            return
        flags = arguments[2] if event == "open" else os.O_TRUNC
        reads = flags & os.O_ACCMODE != os.O_WRONLY and not flags & os.O_TRUNC
        replaces = self._is_protecting and not reads
        replaces = replaces and bool(flags & os.O_TRUNC or not flags & (os.O_APPEND | os.O_EXCL))
        if file.is_used(path):
            self._unread.pop(path, None)
            if replaces and _status(path) is None:  # it was removed or renamed, perhaps on purpose
                self._object_to_replacing(path, is_sure=False)
        elif _is_asked_by_sdk():
            if reads and not flags & accesstimes.UNRECORDED:
                file.shows_reads = False
        elif reads:
            self._unread.pop(path, None)
        elif replaces:
            self._object_to_replacing(path, is_sure=file.shows_reads and not file.may_be_template)

    def _object_to_replacing(self, path: str, *, is_sure: bool) -> None:
        name = Path(path).name
        if not is_sure:
            self._unread.pop(path, None)
            text = "a call replaces the session's file %r, perhaps unread: %s; %s"
            _logger.error(text, name, _CAUSE, _ADVICE)
            return
        text = f"this would replace the session's file {name!r} unread: {_CAUSE}"
        _logger.error("%s; %s", text, _HINT)  # the tool may catch the exception
        raise errors.InternalError(text, hint=_HINT)


def _is_asked_by_sdk() -> bool:
    """Checkpoints and results read files too, and the adapter learns nothing from that."""
    stack = traceback.walk_stack(inspect.currentframe())
    modules = (str(frame.f_globals.get("__name__")) for frame, _ in stack)
    asking = (name for name in modules if name not in (__name__, *lookups.PASSING_MODULES))
    return next(asking, "").startswith("snakepit.")


def _differs(path: Path, old: bytes | None) -> bool:
    """Tells whether a file is new or has other content. A new file, however large, isn't read."""
    return path.is_file() if old is None else _digest(path) not in (old, None)


def _digest(path: Path) -> bytes | None:
    """Gives None for what is no readable file."""
    with contextlib.suppress(OSError):
        if path.is_file():
            with os.fdopen(accesstimes.open_unrecorded(path), "rb") as file:
                return hashlib.file_digest(file, "sha256").digest()
    return None


def _status(path: str) -> os.stat_result | None:
    with contextlib.suppress(OSError):
        return Path(path).stat()
    return None
