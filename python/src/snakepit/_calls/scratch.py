"""The scratch folder of a call: ``ctx.tempdir``."""

from __future__ import annotations

import contextlib
import functools
import logging
import os
import tempfile
import threading
from pathlib import Path
from typing import Final

from snakepit import errors
from snakepit._sessions import trees

# Names a path in the worker's own folder. When the host removes that folder, it also removes what
# a link at this path leads to, if its name has the prefix. The other end is internal/workerdir.
_LINK_VARIABLE: Final = "SNAKEPIT_WORKER_SCRATCH"
_PREFIX: Final = "snakepit-scratch-"

_logger: Final = logging.getLogger("snakepit")

_earlier_lock: Final = threading.Lock()
# Guarded by the lock. For each scratch folder, by its real path: the process's working folder
# when it was made. A tool may change into its scratch folder, and all calls share the result.
_earlier: Final[dict[Path, Path]] = {}


class Scratch:
    """A folder that is made at its first use; for any thread."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        # Guarded by the lock.
        self.made: Path | None = None
        """The folder; None before its first use, and after its removal."""
        self._real: Path | None = None
        self._removed = False

    def path(self) -> Path:
        """Gives the folder.

        Raises:
            CallCancelledError: it has been removed.
        """
        with self._lock:
            if self._removed:
                raise errors.CallCancelledError("the call has ended, and its tempdir with it")
            if self.made is None:
                self.made = Path(tempfile.mkdtemp(prefix="call-", dir=_parent())).absolute()
                self._real = self.made.resolve()
                _note_working_folder(self._real)
            return self.made

    def remove(self) -> None:
        """Removes the folder with all that it holds. A failure is logged."""
        with self._lock:
            made, real = self.made, self._real
            self.made = self._real = None
            self._removed = True
        if real is not None:
            _leave(real)
        if made is not None:
            _remove_tree(made)


def _note_working_folder(scratch: Path) -> None:
    with _earlier_lock, contextlib.suppress(OSError):  # the working folder may be gone
        current = Path.cwd()
        # The scratch folder of another call is no place to go back to.
        outside = (back for other, back in _earlier.items() if current.is_relative_to(other))
        _earlier[scratch] = next(outside, current)


def _leave(scratch: Path) -> None:
    """Goes back to the earlier working folder, if the process is in scratch or in a removed one."""
    with _earlier_lock:
        back = _earlier.pop(scratch, None)
        if back is None or _works_outside(scratch):
            return
        try:
            os.chdir(back)
        except OSError as e:
            _logger.warning("the worker can't go back from a tempdir to %s: %s", back, e)


def _works_outside(scratch: Path) -> bool:
    try:
        return not Path.cwd().is_relative_to(scratch)
    except OSError:  # the tool has removed the folder that it had changed into
        return False


def _parent() -> Path | None:
    """Gives a folder that the host removes after the worker's death; None without a host."""
    link = os.environ.get(_LINK_VARIABLE)
    if link:
        return _linked_folder(Path(link))
    # An earlier host removes only the worker's own folder, where this file is.
    stacks = os.environ.get("SNAKEPIT_WORKER_STACKS")
    return Path(stacks).parent if stacks else None


def _linked_folder(link: Path) -> Path:
    """Makes the folder of all calls. It's in TMPDIR, since the worker's own may be in memory."""
    folder = _new_folder(link)
    # The link comes first, so that no moment of death leaves a folder that the host can't find.
    # A cleaner may have removed the worker's folder, and the host's too, which the host restores.
    with contextlib.suppress(FileNotFoundError):
        link.parent.mkdir(mode=0o700, exist_ok=True)
        with contextlib.suppress(FileExistsError):
            link.symlink_to(folder)
        if link.lstat().st_uid == os.geteuid():
            folder = link.readlink()  # a forked child may have been first
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    if folder.lstat().st_uid != os.geteuid():
        msg = f"the folder {folder} belongs to another user: set TMPDIR to a private folder"
        raise PermissionError(msg)
    return folder


@functools.cache
def _new_folder(_link: Path) -> Path:
    """Names the folder of all calls, once for each worker."""
    return Path(tempfile.gettempdir(), _PREFIX + os.urandom(8).hex())


def _remove_tree(folder: Path) -> None:
    try:
        trees.remove(folder)  # the tool may have put a file or a link in its place
    except OSError:
        _logger.warning("the tempdir %s can't be removed at its call's end", folder)
