"""Runs one cell, and describes its value or its exception."""

from __future__ import annotations

import asyncio
import builtins
import contextlib
import contextvars
import inspect
import io
import mmap
import os
import selectors
import sys
import traceback
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NoReturn

import msgspec
from typing_extensions import override

from snakepit._interpreter import messages
from snakepit._interpreter.confined import magics, moduleobjects, processes, source
from snakepit._interpreter.confined.hostlink import Host, HostLink
from snakepit._interpreter.confined.pictures import Pictures, text_of
from snakepit._interpreter.confined.refusals import Refusals
from snakepit._interpreter.plain import NotPlainError, TooLargeError, cut, plain
from snakepit._interpreter.results import CellError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import CodeType

    from snakepit._interpreter.confined.channel import Channel
    from snakepit._interpreter.confined.folder import Folder
    from snakepit._interpreter.confined.openfiles import WriteBuffers
    from snakepit._interpreter.confined.workspace import Workspace

_SDK: Final = f"{Path(__file__).parents[2]}/"
_RESERVE: Final = 16 << 20


class Cells:
    """Makes this process a place for cells, and runs them."""

    def __init__(
        self, workspace: Workspace, folder: Folder, buffers: WriteBuffers, *, is_confined: bool
    ) -> None:
        """Adds host and display to the builtins, and replaces input and the standard streams."""
        self._workspace = workspace
        self._folder = folder
        self._buffers = buffers
        self._refusals = Refusals() if is_confined else None
        self._link = HostLink()
        self._pictures = Pictures(self._link)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._context = contextvars.copy_context()  # decimal and numpy keep their settings there
        vars(builtins).update(
            host=Host(self._link),
            display=self._pictures.display,
            input=_input,
            __magics__=magics,
        )
        sys.stdout, sys.stderr = _unbuffered(1), _unbuffered(2)
        vars(sys).update(__stdout__=sys.stdout, __stderr__=sys.stderr)
        moduleobjects.note("sys")
        moduleobjects.note("builtins")

    def run(self, request: messages.Run, channel: Channel) -> messages.Ended:
        """Runs a cell. Its pictures and calls of host tools go through the channel."""
        self._workspace.cells += 1
        name = f"<cell {self._workspace.cells}>"
        ended = messages.Ended()
        pid = os.getpid()
        self._pictures.keeps_figures = request.console
        self._link.open(channel, tables=request.tables)
        if self._refusals is not None:
            self._refusals.begin_cell()
        with _memory_in_reserve():
            failure = self._attempt(request, name, ended)
        if os.getpid() != pid:
            _end_fork(failure)
        if failure is not None and (request.console or not _is_clean_exit(failure)):
            ended.error = _describe(failure, request.max_value)
            ended.must_roll_back = isinstance(failure, MemoryError)
        if self._refusals is not None:
            ended.notes += self._refusals.notes(failure)
        if "open" in request.code:
            self._buffers.expect_new_files()
        if not ended.must_roll_back:
            self._context.run(self._show_figures, ended, request.max_value)
            self._list_files(ended)
        if ended.error is not None and len(ended.error.traceback) > request.max_value:
            ended.left_out.append("The middle of the error is left out.")
        _flush()
        self._link.close()
        ended.left_out += self._pictures.take_left_out()
        return ended

    def has_tasks(self) -> bool:
        """Tells whether a later cell that awaits would go on with tasks of earlier ones."""
        return self._loop is not None and bool(asyncio.all_tasks(self._loop))

    def _attempt(
        self, request: messages.Run, name: str, ended: messages.Ended
    ) -> BaseException | None:
        try:
            _reopen_streams()
            code = request.code.replace("\r\n", "\n").replace("\r", "\n")
            self._workspace.add_source(name, code)
            cell = source.compile_cell(code, name, self._workspace.futures)
            self._workspace.futures = cell.futures
            self._workspace.imports.update(dict.fromkeys(cell.imports))
            self._pictures.prepare(cell.imports)
            with magics.timed() if cell.is_timed else contextlib.nullcontext():
                value = self._evaluate([cell.body, *filter(None, [cell.last])])
            if value is not None:
                self._context.run(self._show, value, ended, request)
        except BaseException as e:  # noqa: BLE001  sys.exit ends only the cell
            return e
        if not cell.has_definitions:
            self._workspace.drop_source(name)
        return None

    def _evaluate(self, parts: list[CodeType]) -> Any:
        """Gives the last part's value. If one part awaits, all run on the loop."""
        if not any(map(_awaits, parts)):
            return [self._context.run(eval, code, self._workspace.namespace) for code in parts][-1]
        if self._loop is None or self._loop.is_closed():
            # A standby would share an epoll object with its kernel.
            self._loop = asyncio.SelectorEventLoop(selectors.PollSelector())
        asyncio.set_event_loop(self._loop)
        task = self._loop.create_task(self._evaluate_on_loop(parts), context=self._context)
        return self._loop.run_until_complete(task)

    async def _evaluate_on_loop(self, parts: list[CodeType]) -> Any:
        value = None
        for code in parts:
            value = eval(code, self._workspace.namespace)  # noqa: S307  that's the job
            if _awaits(code):
                value = await value
        return value

    def _show(self, value: object, ended: messages.Ended, request: messages.Run) -> None:
        limit = request.max_value
        vars(builtins)["_"] = value
        self._pictures.show(value)
        text = text_of(value)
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
            self._pictures.show_open_figures()
        except Exception as e:  # noqa: BLE001  a figure is drawn only now
            ended.error = ended.error or _describe(e, limit)

    def _list_files(self, ended: messages.Ended) -> None:
        self._buffers.flush()
        changed = self._folder.changes()
        ended.files = changed[: messages.MAX_NAMES]
        if len(changed) > messages.MAX_NAMES or not self._folder.is_fully_scanned:
            ended.left_out.append("The folder has more new files than files names.")


def _awaits(code: CodeType) -> bool:
    return bool(code.co_flags & inspect.CO_COROUTINE)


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
    is_explained = bool(failure.args) and "matplotlib" not in str(failure)
    return is_explained and isinstance(value, list | tuple | dict)


def _is_clean_exit(failure: BaseException) -> bool:
    return isinstance(failure, SystemExit) and failure.code in (None, 0)


def _describe(failure: BaseException, limit: int) -> CellError:
    described = traceback.TracebackException.from_exception(failure)
    _keep_cell_frames(described)
    try:
        message = str(failure)
    except Exception:  # noqa: BLE001  the cell's own class
        message = "<the exception can't be shown>"
    text = "".join(described.format())
    return CellError(cut(type(failure).__name__, 128), cut(message, limit), cut(text, limit))


def _keep_cell_frames(first: traceback.TracebackException) -> None:
    """Removes the SDK's frames, and those of the compiler and the event loop before a cell's."""
    if not any(frame.filename.startswith("<cell ") for frame in first.stack):
        is_of_compiler = any(frame.filename == source.__file__ for frame in first.stack)
        if is_of_compiler:
            first.stack.clear()
    while first.stack and first.stack[0].filename.startswith((_SDK, *asyncio.__path__)):
        del first.stack[0]
    waiting = [first]
    while waiting:
        found = waiting.pop()
        found.stack[:] = [frame for frame in found.stack if not frame.filename.startswith(_SDK)]
        waiting += filter(None, (found.__cause__, found.__context__, *(found.exceptions or ())))


def _end_fork(failure: BaseException | None) -> NoReturn:
    """Ends a child that the cell has forked and that has reached the cell's end."""
    status = 0
    if isinstance(failure, SystemExit) and isinstance(failure.code, int | None):
        status = failure.code or 0
    elif failure is not None:
        status = 1
        with contextlib.suppress(Exception):
            sys.stderr.write(_describe(failure, 1 << 16).traceback)
    _flush()
    os._exit(status & 0xFF)


def _input(_prompt: object = "", /) -> NoReturn:
    raise EOFError("a cell has nobody to ask: put the value into the code")


class _Unclosable(io.FileIO):
    """Stays open for later cells, and for the loggers and libraries that hold it."""

    @override
    def close(self) -> None:
        pass

    @override
    def write(self, data: Any, /) -> int:
        """Goes on after a write that a signal has cut short, which a text stream wouldn't."""
        rest = memoryview(data)
        size = rest.nbytes
        written = super().write(rest) or 0
        while 0 < written < size:
            more = super().write(rest.cast("B")[written:])
            if not more:  # the cell has made the descriptor non-blocking
                break
            written += more
        return written


def _unbuffered(fd: int) -> io.TextIOWrapper:
    """Makes a stream that loses nothing in a crash, and has no lock for a fork to find taken."""
    file = _Unclosable(fd, "w", closefd=False)
    return io.TextIOWrapper(file, "utf-8", "backslashreplace", write_through=True)


def _reopen_streams() -> None:
    for fd, name in enumerate(("stdout", "stderr"), 1):
        for attribute in (name, f"__{name}__"):
            if _is_unusable(getattr(sys, attribute, None)):
                setattr(sys, attribute, _unbuffered(fd))


def _is_unusable(stream: object) -> bool:
    try:
        return bool(getattr(stream, "closed", False))
    except ValueError:  # its buffer is detached
        return True


def _flush() -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(Exception):  # the cell may have replaced it
            stream.flush()
    processes.libc.fflush(None)
