"""Describes a cell's exception, with the frames of the cells and of what they have called."""

from __future__ import annotations

import asyncio
import traceback
from pathlib import Path
from typing import Final

from snakepit._interpreter.plain import cut
from snakepit._interpreter.results import CellError

_SDK: Final = f"{Path(__file__).parents[2]}/"
_COMPILER: Final = "/IPython/core/compilerop.py"

# Python 3.15 imports a module for its first traceback, and a cell may leave no descriptor for that.
traceback.format_exception(ValueError())


def describe(failure: BaseException, limit: int) -> CellError:
    """Cuts the message and the traceback to limit."""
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
        is_of_compiler = any(frame.filename.endswith(_COMPILER) for frame in first.stack)
        if is_of_compiler:
            first.stack.clear()
    while first.stack and _is_of_runner(first.stack[0].filename, *asyncio.__path__):
        del first.stack[0]
    waiting = [first]
    while waiting:
        found = waiting.pop()
        found.stack[:] = [frame for frame in found.stack if not _is_of_runner(frame.filename)]
        waiting += filter(None, (found.__cause__, found.__context__, *(found.exceptions or ())))


def _is_of_runner(file: str, *more: str) -> bool:
    return file.startswith((_SDK, *more)) or "/IPython/core/" in file
