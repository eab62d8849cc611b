"""Runs one cell, and describes its value or its exception.

- ``host.search(q="tea")`` or ``host["a.b"](…)`` calls a host tool, with up to 32 MiB of arguments.
  A failure raises the SDK's error.
- With ``await`` at the top level, the cell runs on the session's event loop. Tasks go on only
  during such cells.
- The shell is IPython's, with its magics, ``display``, ``In`` and ``Out``.
  ``%matplotlib`` always chooses the inline backend. There are no widgets. As in Jupyter, an
  exception inside ``%run`` or ``%%capture`` is printed, and isn't the cell's error.
  ``%load``, ``%recall``, ``%tb``, ``%debug``, ``%pdb``, ``%xmode`` and ``%gui`` only say that they
  can't work, and there is no ``%store``.
- ``!command`` runs bash in the sandbox. ``pip install`` is skipped.
- ``import mine`` also finds ``mine.py`` in the session's folder, after the installed modules.
- ``input()`` raises ``EOFError``. ``sys.exit()`` ends the cell, and a status other than 0 is an
  error. The child of ``os.fork()`` exits at the cell's end.
"""

from __future__ import annotations

import builtins
import contextlib
import mmap
import os
import sys
from typing import TYPE_CHECKING, Final, NoReturn

import msgspec

from snakepit._interpreter import messages
from snakepit._interpreter.confined import moduleobjects, streams, tracebacks
from snakepit._interpreter.confined.hostlink import Host, HostLink
from snakepit._interpreter.confined.refusals import Refusals, lacks_memory, with_memory_limit
from snakepit._interpreter.plain import NotPlainError, TooLargeError, cut, plain

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit._interpreter.confined.channel import Channel
    from snakepit._interpreter.confined.folder import Folder
    from snakepit._interpreter.confined.openfiles import WriteBuffers
    from snakepit._interpreter.confined.workspace import Workspace

_RESERVE: Final = 16 << 20


class Cells:
    """Makes this process a place for cells, and runs them."""

    def __init__(
        self, workspace: Workspace, folder: Folder, buffers: WriteBuffers, *, is_confined: bool
    ) -> None:
        """Adds host to the builtins, and replaces input and the standard streams."""
        self._workspace = workspace
        self._folder = folder
        self._buffers = buffers
        self._refusals = Refusals() if is_confined else None
        self._link = HostLink()
        # A Python without IPython must get as far as the error that says so.
        from snakepit._interpreter.confined.notebook import Notebook  # noqa: PLC0415

        self._notebook = Notebook(workspace, self._link)
        vars(builtins).update(host=Host(self._link), input=_input)
        streams.replace()
        moduleobjects.note("sys")
        moduleobjects.note("builtins")

    def run(self, request: messages.Run, channel: Channel) -> messages.Ended:
        """Runs a cell. Its pictures and calls of host tools go through the channel."""
        self._workspace.cells += 1
        ended = messages.Ended()
        pid = os.getpid()
        self._link.open(channel, tables=request.tables)
        if self._refusals is not None:
            self._refusals.begin_cell()
        with _memory_in_reserve():
            failure = self._attempt(request, ended)
        if os.getpid() != pid:
            _end_fork(failure)
        if failure is not None and (request.console or not _is_clean_exit(failure)):
            ended.error = tracebacks.describe(failure, request.max_value)
            ended.must_roll_back = isinstance(failure, MemoryError)
        if self._refusals is not None:
            if ended.error is not None and lacks_memory(failure):
                ended.error.message = with_memory_limit(ended.error.message)
            ended.notes += self._refusals.notes(failure)
        if "open" in request.code:
            self._buffers.expect_new_files()
        if not ended.must_roll_back:
            self._workspace.context.run(self._show_figures, ended, request.max_value)
            self._list_files(ended)
        if ended.error is not None and len(ended.error.traceback) > request.max_value:
            ended.left_out.append("The middle of the error is left out.")
        streams.flush()
        self._link.close()
        ended.left_out += self._notebook.take_left_out()
        return ended

    def _attempt(self, request: messages.Run, ended: messages.Ended) -> BaseException | None:
        try:
            streams.reopen()
            code = request.code.replace("\r\n", "\n").replace("\r", "\n")
            if (last := self._notebook.evaluate(code, request)) is not None:
                self._workspace.context.run(self._describe, *last, ended, request)
        except BaseException as e:  # noqa: BLE001  sys.exit ends only the cell
            return e
        return None

    def _describe(
        self, value: object, text: str, ended: messages.Ended, request: messages.Run
    ) -> None:
        limit = request.max_value
        ended.value = cut(text, limit)
        if len(text) > limit:
            ended.left_out.append("The middle of value is left out.")
        try:
            ended.data = _as_json(value, limit)
        except TooLargeError:
            ended.left_out.append("The value is too large for data; write it to a file instead.")
        except NotPlainError as e:
            if not request.console and _is_meant_as_data(value, e):
                ended.notes.append(f"data is null, since the value has {cut(str(e), 128)}.")

    def _show_figures(self, ended: messages.Ended, limit: int) -> None:
        try:
            self._notebook.show_open_figures()
        except Exception as e:  # noqa: BLE001  a figure is drawn only now
            ended.error = ended.error or tracebacks.describe(e, limit)

    def _list_files(self, ended: messages.Ended) -> None:
        self._buffers.flush()
        changed = self._folder.changes()
        ended.folder_size = self._folder.size()
        ended.files = changed[: messages.MAX_NAMES]
        ended.has_unnamed_files = self._folder.lacks_names(changed)


@contextlib.contextmanager
def _memory_in_reserve() -> Iterator[None]:
    """Keeps room below the limit, so that the kernel can answer after a cell has used it all."""
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError):  # the cell may be the one that frees memory
            stack.enter_context(mmap.mmap(-1, _RESERVE, flags=mmap.MAP_PRIVATE))
        yield


def _as_json(value: object, limit: int) -> bytes:
    try:
        data = msgspec.json.encode(plain(value, limit))
    except UnicodeEncodeError:
        raise NotPlainError("a text with a lone surrogate") from None
    if len(data) > limit:
        raise TooLargeError
    return data


def _is_meant_as_data(value: object, failure: NotPlainError) -> bool:
    """Nobody misses the data of a frame, or of the lists that plotting functions return."""
    return "matplotlib" not in str(failure) and isinstance(value, list | tuple | dict)


def _is_clean_exit(failure: BaseException) -> bool:
    return isinstance(failure, SystemExit) and failure.code in (None, 0)


def _end_fork(failure: BaseException | None) -> NoReturn:
    """Ends a child that the cell has forked and that has reached the cell's end."""
    status = 0
    if isinstance(failure, SystemExit) and isinstance(failure.code, int | None):
        status = failure.code or 0
    elif failure is not None:
        status = 1
        with contextlib.suppress(Exception):
            sys.stderr.write(tracebacks.describe(failure, 1 << 16).traceback)
    streams.flush()
    os._exit(status & 0xFF)


def _input(_prompt: object = "", /) -> NoReturn:
    raise EOFError("a cell has nobody to ask: put the value into the code")
