"""Edition 2's rule: a session's files are in place when setup runs, and setup can't destroy them.

A worker is set up before it has a session, so that a new session needn't wait. When a checkpoint
brings files, the adapter is closed and set up anew on them. If that setup has changed or removed
one, the checkpoint is read once more to put them back. A spare copy would count against the
worker's limits.
"""

from __future__ import annotations

import contextlib
import logging
import os
import stat
import time
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final, Protocol

from snakepit import errors
from snakepit._calls import wire
from snakepit._sessions import trees
from snakepit._sessions.memory import files, restorefiles
from snakepit._sessions.memory.setupfiles import SetupFiles

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._calls.call import Call
    from snakepit._sessions.memory.image import Image
    from snakepit._sessions.memory.restorefiles import Fill, Restore

_ADVICE: Final = (
    "change a session's files in a tool or in on_session_restore, "
    "and let the adapter's close end what setup has opened"
)
_TWICE: Final = (
    "the checkpoint is kept; setup runs again after close when a session's files arrive, "
    "so move what can run only once in a process to the import or to @preload"
)
_logger: Final = logging.getLogger("snakepit")
_put_back: Final = partial(restorefiles.restore, keeps_others=True)


class _Adapter(Protocol):
    def set_up(self) -> None: ...

    def close(self) -> None: ...


class SetupRerun:
    """Runs an adapter's setup again, on the files of the worker's session."""

    def __init__(
        self, folder: Path, adapter: _Adapter, on_main: Callable[[Callable[[], None]], None]
    ) -> None:
        """Is made after the import, and before the first setup.

        Args:
            folder: the session's.
            adapter: is closed and set up.
            on_main: runs a function on the main thread, and waits for it.
        """
        self.is_unused = True
        """The folder has only what the import and the first setup have written."""
        self._folder, self._adapter, self._on_main = folder, adapter, on_main
        self._of_import = set(folder.iterdir())
        self._left_open = SetupFiles(advice=_ADVICE)
        self._is_due = False  # the adapter was closed for a checkpoint

    def read(self, call: Call, read: Callable[[Restore], Image]) -> Image:
        """Reads a checkpoint. After a failure the adapter stays closed until the next attempt.

        Args:
            call: the load hook.
            read: reads the checkpoint anew each time, and has a function write its files.
        """
        image = read(partial(self._close_and_restore, call))
        if not self._is_due:
            return image
        self._left_open.check()
        restored = _stamps(self._folder)
        time.sleep(files.TICK / 1e9)  # so that each write gives its file another time
        try:
            self._set_up(call)
            if not restored.items() <= _stamps(self._folder).items():
                del image  # it's to be freed before the next one is read
                image = self._read_over_setup(read)
        except BaseException:
            self._close(call)
            raise
        self._is_due = False
        return image

    def _close_and_restore(self, call: Call, folder: Path, index_size: int, fill: Fill) -> bool:
        if self.is_unused and index_size == restorefiles.EMPTY_INDEX:
            return _put_back(folder, index_size, fill)  # the first setup has had that folder
        self.is_unused, self._is_due = False, True
        self._close(call)
        self._left_open.note(folder, only_written=True)
        return restorefiles.restore(folder, index_size, fill)

    def _close(self, call: Call) -> None:
        self._run(call, self._adapter.close)

    def _set_up(self, call: Call) -> None:
        failure = self._try_setup(call)
        if failure is None:
            return
        self._close(call)  # the failed instance may have files open
        for path in set(self._folder.iterdir()) - self._of_import:
            trees.remove(path)
        if (again := self._try_setup(call)) is not None:
            text = f"the adapter can't be set up a second time: {again.type}: {again.message}"
            _logger.error("%s", again.traceback)  # with an exception, a deploy would hide the text
            raise errors.InternalError(wire.cut(text), hint=_TWICE)
        text = "setup has run in an empty folder, since it fails on the session's files: %s: %s"
        _logger.error(text, failure.type, failure.message)

    def _try_setup(self, call: Call) -> errors.RemoteException | None:
        try:
            self._run(call, self._adapter.set_up)
        except (Exception, SystemExit) as e:  # noqa: BLE001  it's the adapter's code
            return wire.describe(e)
        return None

    def _run(self, call: Call, step: Callable[[], None]) -> None:
        with call.mask_interrupt():  # as at a start, the host ends a worker that takes too long
            self._on_main(step)

    def _read_over_setup(self, read: Callable[[Restore], Image]) -> Image:
        of_setup = SetupFiles(advice=_ADVICE)
        of_setup.note(self._folder)
        image = read(_put_back)
        of_setup.check()
        return image


def _stamps(folder: Path) -> dict[Path, tuple[int, ...]]:
    """Gives each entry a value that changes with it. A folder's stays when it gets a new file."""
    stamps: dict[Path, tuple[int, ...]] = {}
    for parent, folders, names in os.walk(folder):
        for path in (Path(parent, name) for name in folders + names):
            with contextlib.suppress(OSError):  # it has vanished
                status = path.lstat()
                stamps[path] = (status.st_mode,)
                if not stat.S_ISDIR(status.st_mode):
                    stamps[path] += (status.st_ino, status.st_size, status.st_ctime_ns)
    return stamps
