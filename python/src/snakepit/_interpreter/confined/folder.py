"""The session's folder. Only confined processes touch it, so a link there leads nowhere else.

``get_file`` of a database fails with ``conflict`` while its log has changes. ``put_file`` of a
database removes the log beside it, so upload a log after its database.
"""

from __future__ import annotations

import contextlib
import errno
import os
import re
import stat
from pathlib import Path
from typing import TYPE_CHECKING, Final

from snakepit import errors
from snakepit._interpreter.confined import openfiles
from snakepit._interpreter.confined.usage import Usage
from snakepit._interpreter.confined.walk import MAX_DEPTH, Scan, Stamp, stamp_of
from snakepit._interpreter.messages import MAX_LISTED, MAX_NAMES
from snakepit._interpreter.results import FileEntry, file_entry
from snakepit._sessions import journals, trees
from snakepit._sessions.memory import files
from snakepit._sessions.memory.files import MIN_SIZE, counted

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_MAX_NOTES: Final = 4
# How a listing shows a byte of a name that isn't UTF-8.
_ESCAPED_BYTE: Final = re.compile(r"\\u(dc[89a-f][0-9a-f])")
_STILL_OPEN: Final = (
    "put_file has replaced {!r} while it was open. What holds it still has the old content. "
    "Close that, and then open the file again."
)
_LOG_REMOVED: Final = "put_file has removed {!r}, which it took for an earlier database's log."
_REASONS: Final = {
    errno.ENOENT: "not_found",
    errno.ENOSPC: "disk_full",
    errno.EDQUOT: "disk_full",
    errno.EFBIG: "payload_too_large",
}


class Folder:
    """Reads, writes and lists files, and knows which ones have changed."""

    def __init__(self, path: Path, *, is_confined: bool) -> None:
        """Takes the files that are there as known."""
        self.path = path.resolve()
        # Without a sandbox, the temporary folder and HOME aren't the session's.
        self._outside = [Path(os.environ[name]) for name in ("TMPDIR", "HOME") if is_confined]
        # The files that put has written since the last cell, and the notes on them.
        self._uploads: dict[Path, Stamp] = {}
        self._notes: list[str] = []
        self._usage = Usage()
        self._last = Scan(self.path)
        self._known = self._last.stamps

    def changes(self) -> list[FileEntry]:
        """Lists the files that are new or changed since the last call, or since put."""
        before, self._known = self._known, self.scan()
        changed = [name for name, stamp in self._known.items() if before.get(name) != stamp]
        return [file_entry(name, self._known[name][0]) for name in sorted(changed)]

    def lacks_names(self, changed: list[FileEntry]) -> bool:
        """Tells whether a message can't name all files that changes has just looked for."""
        return len(changed) > MAX_NAMES or self._last.is_cut or bool(self._last.unreadable)

    def forget(self, names: list[str]) -> None:
        """Makes the next call of changes list these files."""
        for name in names:
            self._known.pop(name if name in self._known else _unescaped(name), None)

    def listing(self) -> list[FileEntry]:
        """Lists all files."""
        found = self.scan()
        if self._last.unreadable is not None:
            name, why = self._last.unreadable
            text = f"the folder {name[:256]!r} can't be listed: {why.strerror}"
            raise errors.ConflictError(text, hint="move or remove it in a cell")
        if len(found) > MAX_LISTED or self._last.is_cut:
            text = f"the folder has more than {MAX_LISTED} files"
            raise errors.PayloadTooLargeError(text, hint="list a part of them in a cell")
        return [file_entry(name, stamp[0]) for name, stamp in sorted(found.items())]

    def size(self, *, is_exact: bool = False) -> int:
        """Adds up the files of this process as the host counts them; 0 if there is no limit.

        The sum may be some seconds old, unless is_exact is set or it's over the limit.
        """
        if not files.folder_limit:
            return 0
        return self._total(exact_above=0 if is_exact else files.folder_limit)

    def _total(self, *, exact_above: int) -> int:
        listed = self._last.size_of_others
        listed += sum(counted(stamp[0]) for stamp in self._known.values())
        unlisted = [*self._outside, *self._last.caches]
        return self._usage.total(listed, unlisted, exact_above=exact_above)

    def name_of(self, inode: int) -> str:
        """Gives the name that a file had at the last scan, or ""."""
        return next((name for name, stamp in self._known.items() if stamp[1] == inode), "")

    def put(self, name: str, content: bytes) -> None:
        """Writes a file, whole or not at all, if all files then fit into the folder's limit."""
        if name.endswith(("/", "/.")):
            text = f"{name!r} is the name of a folder"
            raise errors.InvalidArgumentsError(text, hint="name a file; its folders are made")
        with _explained(name):
            path = self._locate(name)
            key = str(path.relative_to(self.path))
            if key.count("/") > MAX_DEPTH:
                text = f"{name[:256]!r} lies more than {MAX_DEPTH} folders deep"
                raise errors.InvalidArgumentsError(text, hint="use a shorter path")
            old = self._known.get(key)
            growth = counted(len(content)) - (0 if old is None else counted(old[0]))
            folders = path.parents[: key.count("/") + 1]
            missing = [folder for folder in folders if not folder.exists()]
            self._check_room(name, growth + MIN_SIZE * len(missing))
            before = _size_of(folders)
            _write_whole(path, content, missing)
            self._last.size_of_others += _size_of(folders) - before
            stamp = self._known[key] = stamp_of(path.stat())
            if old is not None and old[1] in openfiles.inodes(only_writable=False):
                self._note(_STILL_OPEN.format(name[:256]))
            self._remove_logs_of_old(path, content[: journals.HEAD])
            self._uploads[path] = stamp

    def _check_room(self, name: str, growth: int) -> None:
        limit = files.folder_limit
        if limit and growth > 0 and self._total(exact_above=limit - growth) > limit - growth:
            text = f"with {name!r} the files would exceed the {limit} bytes of sandbox_folder_size"
            hint = "delete some in a cell, also in TMPDIR and HOME, or raise that knob"
            raise errors.make("disk_full", text, hint=hint)

    def end_uploads(self) -> list[str]:
        """Gives the notes on what put has replaced since the last call, as after a cell."""
        notes, self._notes, self._uploads = self._notes, [], {}
        return notes

    def get(self, name: str, max_size: int) -> bytes:
        """Reads a file."""
        with _explained(name):
            path = self._locate(name)
            if not path.exists():
                path = self._locate(_unescaped(name))
            found = path.stat()
            if not stat.S_ISREG(found.st_mode):  # a pipe would block
                text = f"{name!r} isn't a regular file"
                raise errors.InvalidArgumentsError(text)
            if found.st_size > max_size:
                text = f"{name!r} has {found.st_size} bytes, and a result can have {max_size}"
                raise errors.PayloadTooLargeError(text, hint="split or compress it in a cell")
            with path.open("rb") as file:
                content = file.read(found.st_size)
            _refuse_partial_database(name, path, content[: journals.HEAD])
            return content

    def clear(self) -> None:
        """Removes all files, and in a sandbox also those in the temporary folder and in HOME."""
        try:
            for root in (self.path, *self._outside):
                _empty(root)
        except OSError as e:
            text = f"{Path(e.filename or '').name[:256]!r} can't be removed: {e.strerror}"
            hint = "the variables and some files are gone; call reset again, or close the session"
            raise errors.ConflictError(text, hint=hint) from None
        self._known = self.scan()

    def known(self) -> dict[str, Stamp]:
        """Gives the stamps with which changes will compare."""
        return dict(self._known)

    def scan(self) -> dict[str, Stamp]:
        """Gives the stamp of each file."""
        self._last = Scan(self.path)
        return self._last.stamps

    def _remove_logs_of_old(self, database: Path, head: bytes) -> None:
        """The next connection would apply them to the new database."""
        for log in journals.beside(database, head):
            if database not in self._uploads and self._uploads.get(log) == stamp_of(log.stat()):
                continue  # it has come with this database
            if journals.has_changes(log):
                self._note(_LOG_REMOVED.format(log.name))
            log.unlink()
            self._known.pop(str(log.relative_to(self.path)), None)

    def _note(self, text: str) -> None:
        if text not in self._notes and len(self._notes) < _MAX_NOTES:
            self._notes.append(text)

    def _locate(self, name: str) -> Path:
        path = self.path if "\0" in name else Path(os.path.realpath(self.path / name))
        if self.path not in path.parents:
            text = f"{name!r} doesn't lead to a file in the session's folder"
            raise errors.InvalidArgumentsError(text, hint="use a path like data/sales.csv")
        return path


def _write_whole(path: Path, content: bytes, missing: list[Path]) -> None:
    """Leaves nothing if it fails. missing has the folders to make, the deepest first."""
    with contextlib.ExitStack() as undo:
        for folder in reversed(missing):
            folder.mkdir(exist_ok=True)
            undo.callback(folder.rmdir)
        # A replaced script stays executable. A sandbox may ignore a later chmod.
        mode = 0o600 | (path.stat().st_mode & 0o777 if path.is_file() else 0)
        draft = path.with_name(f"tmp{os.urandom(4).hex()}")
        fd = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
        undo.callback(draft.unlink, missing_ok=True)
        with os.fdopen(fd, "wb") as file:
            file.write(content)
        draft.replace(path)
        undo.pop_all()


def _empty(folder: Path) -> None:
    """Leaves the links by which the sandbox's /tmp leads to readable paths. They are mounts."""
    trees.open_to_owner(folder)
    for path in list(folder.iterdir()):
        try:
            trees.remove(path)
        except OSError as e:
            if e.errno != errno.EBUSY or not path.is_symlink():
                raise


def _size_of(folders: Iterable[Path]) -> int:
    return sum(counted(folder.lstat().st_size) for folder in folders if folder.is_dir())


def _refuse_partial_database(name: str, path: Path, head: bytes) -> None:
    for log in filter(journals.has_changes, journals.beside(path, head)):
        text = f"the database {name!r} may not be whole, since there are changes in {log.name!r}"
        hint = (
            "in a cell, close its connections; if there is none, connect and run a query first. "
            "Or run `checkpoint` for DuckDB, or `pragma wal_checkpoint(truncate)` for SQLite"
        )
        raise errors.ConflictError(text, hint=hint)


def _unescaped(name: str) -> str:
    return _ESCAPED_BYTE.sub(lambda byte: chr(int(byte[1], 16)), name)


@contextlib.contextmanager
def _explained(name: str) -> Iterator[None]:
    """Turns the system's errors into those of a call, without the folder's own path."""
    try:
        yield
    except OSError as e:
        reason = _REASONS.get(e.errno or 0, "invalid_arguments")
        text = f"{name!r} in the session's folder: {e.strerror}"
        hint = "sandbox_file_size limits a file" if e.errno == errno.EFBIG else ""
        raise errors.make(reason, text, hint=hint) from None
    except MemoryError:
        text = f"the sandbox has no memory left for {name!r}"
        raise errors.PayloadTooLargeError(text) from None
