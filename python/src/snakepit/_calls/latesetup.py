"""A session's files are in place when setup runs, and setup can't destroy them.

A worker with a session's folder waits with its import and its preload done. Setup runs when the
session comes: after its checkpoint's files, or else before its first call. An earlier setup would
leave threads and caches that know an empty folder, and would write that over the files.

If setup has damaged a file, the checkpoint is read once more to put them all back. A spare copy
would count against the worker's limits.
"""

from __future__ import annotations

import logging
import os
import threading
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

from snakepit import errors
from snakepit._calls import wire
from snakepit._calls.leftthreads import LeftThreads
from snakepit._sessions.memory import restorefiles
from snakepit._sessions.memory.setupchanges import Restored
from snakepit._sessions.memory.setupfiles import SetupFiles, named

if TYPE_CHECKING:
    from collections.abc import Callable
    from contextlib import AbstractContextManager
    from pathlib import Path

    from snakepit._calls.call import Call
    from snakepit._sessions.memory.image import Image
    from snakepit._sessions.memory.restorefiles import Fill, Restore

_ADVICE: Final = "change a session's files in a tool or in on_session_restore"
_FAILED: Final = "no tool has run, and the session's data is kept; the next call runs setup again"
_logger: Final = logging.getLogger("snakepit")
_put_back: Final = partial(restorefiles.restore, keeps_others=True)


class _Adapter(Protocol):
    @property
    def is_set_up(self) -> bool: ...

    def set_up(self) -> None: ...

    def close(self) -> None: ...


class LateSetup:
    """Runs an adapter's setup on the files of the worker's session."""

    def __init__(
        self,
        folder: Path,
        adapter: _Adapter,
        on_main: Callable[[Callable[[], None]], None],
        *,
        skipping_creations: Callable[[Path], AbstractContextManager[None]],
        of_constructor: LeftThreads,
    ) -> None:
        """Runs nothing yet.

        Args:
            folder: the session's.
            adapter: is set up, and closed if files arrive.
            on_main: runs a function on the main thread, and waits for it.
            skipping_creations: lets a block make what exists in a folder.
            of_constructor: the threads of the instance that has described the tools.
        """
        self._of_constructor, self._of_setup = of_constructor, LeftThreads()
        self._skipping_creations = skipping_creations
        self._folder, self._adapter, self._on_main = folder, adapter, on_main
        self._left_open = SetupFiles(advice=_ADVICE)
        self._lock = threading.Lock()
        self._is_restoring = False  # files have begun to arrive, and setup hasn't accepted them

    def ensure(self, call: Call) -> None:
        """Runs setup before a call, unless it has run.

        Raises:
            InternalError: it has failed, or a restore has.
        """
        with self._lock:
            if self._is_restoring:
                text = "the adapter is closed until the session's files are restored"
                raise errors.InternalError(text, hint="call again")
            if not self._adapter.is_set_up:
                self._set_up(call)

    def read(self, call: Call, read: Callable[[Restore], Image]) -> Image:
        """Reads a checkpoint. After a failure the adapter stays closed until the next attempt.

        Args:
            call: the load hook.
            read: reads the checkpoint anew each time, and has a function write its files.
        """
        with self._lock:
            image = read(partial(self._close_and_restore, call))
            self._left_open.check()
            restored = Restored(self._folder)
            try:
                self._set_up(call)
                damaged, added = restored.changes()
                if self._is_restoring and damaged:
                    del image  # it's to be freed before the next one is read
                    image = self._read_over_setup(read, damaged, added)
            except BaseException:
                self._run(call, self._adapter.close)
                raise
            self._is_restoring = False
            return image

    def _close_and_restore(self, call: Call, folder: Path, index_size: int, fill: Fill) -> bool:
        is_unused = not self._is_restoring and not self._adapter.is_set_up
        if is_unused and index_size == restorefiles.EMPTY_INDEX:
            return _put_back(folder, index_size, fill)  # what the import has written stays
        self._is_restoring = True
        self._run(call, self._adapter.close)
        if (thread := self._of_constructor.survivor()) is not None:
            text = f"the adapter's constructor has started the thread {thread!r} without the files"
            raise errors.InternalError(text, hint="the checkpoint is kept; start it in setup")
        self._left_open.note(folder, only_written=True)
        return restorefiles.restore(folder, index_size, fill)

    def _set_up(self, call: Call) -> None:
        if (thread := self._of_setup.survivor()) is not None:
            _logger.error(
                "the worker ends, since the thread %r of an earlier setup runs on", thread
            )
            os._exit(1)  # the host gives the session a new one
        failure = self._attempt(call, self._adapter.set_up)
        may_repeat = failure is not None and self._is_restoring and _is_for_existing(failure)
        if may_repeat and self._of_setup.survivor() is None:
            failure = self._attempt(call, self._set_up_over_existing)
        if failure is not None:
            _logger.error("%s", failure.traceback)  # with an exception, a deploy would hide it
            text = f"the adapter's setup has failed: {failure.type}: {failure.message}"
            raise errors.InternalError(wire.cut(text), hint=_FAILED)

    def _set_up_over_existing(self) -> None:
        with self._skipping_creations(self._folder):
            self._adapter.set_up()

    def _attempt(self, call: Call, step: Callable[[], None]) -> errors.RemoteException | None:
        try:
            with self._of_setup.noting():
                self._run(call, step)
        except (Exception, SystemExit) as e:  # noqa: BLE001  it's the adapter's code
            failure = wire.describe(e)
        else:
            return None
        self._run(call, self._adapter.close)  # the failed instance may have files open
        return failure

    def _run(self, call: Call, step: Callable[[], None]) -> None:
        with call.mask_interrupt():  # as at a start, the host ends a worker that takes too long
            self._on_main(step)

    def _read_over_setup(
        self, read: Callable[[Restore], Image], damaged: list[Path], added: list[Path]
    ) -> Image:
        of_setup = SetupFiles(advice=_ADVICE)
        of_setup.note(self._folder)
        # Setup may have moved data. With the old files back, each later one would do that again.
        sources = [path for path in damaged if not of_setup.is_appended_to(path)]
        written = [path for path in sources if os.path.lexists(path)]
        targets = added or (written if written != sources else [])
        if sources and targets:
            old, new = named(sources, self._folder), named(targets, self._folder)
            text = f"setup has changed or removed the session's {old}, and has written {new}"
            raise errors.InternalError(text, hint=f"the checkpoint is kept; {_ADVICE}")
        image = read(_put_back)
        of_setup.check()
        text = "the session's files are put back, since setup has changed or removed %s; %s"
        _logger.warning(text, named(damaged, self._folder), _ADVICE)
        return image


def _is_for_existing(failure: errors.RemoteException) -> bool:
    """Tells whether something couldn't be made since it exists. SQLite has no code for that."""
    return failure.type == "FileExistsError" or "already exists" in failure.message
