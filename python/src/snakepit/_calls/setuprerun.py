"""Edition 2's rule: a session's files are in place when setup runs, and setup can't destroy them.

A worker is set up before it has a session, so that a new session needn't wait. When a checkpoint
brings files, the adapter is closed and set up anew on them. If that setup has damaged one, the
checkpoint is read once more to put them all back. A spare copy would count against the worker's
limits.

A setup that fails on the files fails the session's calls, since tools that began without the files
would overwrite them. But a bare ``mkdir`` or ``CREATE TABLE`` can't be meant to read what it makes,
so such a setup runs without that one folder or database.
"""

from __future__ import annotations

import logging
import os
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

from snakepit import errors
from snakepit._calls import wire
from snakepit._sessions import trees
from snakepit._sessions.memory import restorefiles
from snakepit._sessions.memory.setupchanges import Restored, is_sqlite, stamps
from snakepit._sessions.memory.setupfiles import SetupFiles, named

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from snakepit._calls.call import Call
    from snakepit._sessions.memory.image import Image
    from snakepit._sessions.memory.restorefiles import Fill, Restore

_ADVICE: Final = (
    "change a session's files in a tool or in on_session_restore, "
    "and let the adapter's close end what setup has opened"
)
_FAILED: Final = (
    "the checkpoint is kept, and no tool has run; setup runs again when a session's files arrive, "
    "so let it accept them, and move what can run only once in a process to @preload"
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
        """Runs the first setup, after the import.

        Args:
            folder: the session's.
            adapter: is closed and set up.
            on_main: runs a function on the main thread, and waits for it.
        """
        self.is_unused = True
        """The folder has only what the import and the first setup have written."""
        self._folder, self._adapter, self._on_main = folder, adapter, on_main
        self._left_open = SetupFiles(advice=_ADVICE)
        self._is_due = False  # the adapter was closed for a checkpoint
        of_import = stamps(folder)
        adapter.set_up()
        self._made = stamps(folder).keys() - of_import.keys()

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
        restored = Restored(self._folder)
        try:
            self._set_up(call)
            if damaged := restored.damaged():
                del image  # it's to be freed before the next one is read
                image = self._read_over_setup(read, damaged, restored.added())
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
        left_out: set[Path] = set()
        while (path := self._try_setup(call, left_out)) is not None:
            text = "setup runs without the session's %s, since it fails if that exists"
            _logger.warning(text, named([path], self._folder))
            left_out.add(path)
            self._close(call)  # the failed instance may have files open
            for made in filter(os.path.lexists, left_out):
                trees.remove(made)

    def _try_setup(self, call: Call, left_out: set[Path]) -> Path | None:
        """Gives a further entry that is in the way of setup, or None if setup has run."""
        try:
            self._run(call, self._adapter.set_up)
        except (Exception, SystemExit) as e:  # noqa: BLE001  it's the adapter's code
            path, failure = self._in_the_way(e), wire.describe(e)
        else:
            return None
        if path is not None and path not in left_out:
            return path
        _logger.error("%s", failure.traceback)  # with an exception, a deploy would hide the text
        text = f"setup fails when the session's files arrive: {failure.type}: {failure.message}"
        raise errors.InternalError(wire.cut(text), hint=_FAILED)

    def _in_the_way(self, failure: BaseException) -> Path | None:
        """Gives what setup makes in an empty folder, if the failure says that this exists."""
        found: set[Path] = set()
        if isinstance(failure, FileExistsError) and failure.filename:
            existing = os.path.realpath(os.fsdecode(failure.filename))
            found = {path for path in self._made if os.path.realpath(path) == existing}
        elif "already exists" in str(failure):  # SQLite has no code for it, and names no file
            found = {path for path in self._made if is_sqlite(path)}
        return min(found) if len(found) == 1 else None

    def _run(self, call: Call, step: Callable[[], None]) -> None:
        with call.mask_interrupt():  # as at a start, the host ends a worker that takes too long
            self._on_main(step)

    def _read_over_setup(
        self, read: Callable[[Restore], Image], damaged: list[Path], added: list[Path]
    ) -> Image:
        of_setup = SetupFiles(advice=_ADVICE)
        of_setup.note(self._folder)
        # Setup may have moved data. With the old files back, each later one would do that again.
        if added and not all(map(of_setup.is_appended_to, damaged)):
            old, new = named(damaged, self._folder), named(added, self._folder)
            text = f"setup has changed or removed the session's {old}, and has made {new}"
            raise errors.InternalError(text, hint=f"the checkpoint is kept; {_ADVICE}")
        image = read(_put_back)
        of_setup.check()
        text = "the session's files are put back, since setup has changed or removed %s; %s"
        _logger.warning(text, named(damaged, self._folder), _ADVICE)
        return image
