"""Runs a cell's code without IPython.

- ``display(x)`` makes a picture of ``x``, or prints it. ``IPython.display`` works without IPython,
  and shows Markdown and HTML as their text.
- ``!command`` and ``lines = !command`` run bash in the sandbox, with ``{expression}`` and
  ``$variable`` filled in.
- ``%time``, ``%timeit``, ``%cd``, ``%pwd``, ``%ls``, ``%%time``, ``%%timeit``, ``%%bash``,
  ``%%sh``, ``%%writefile``, ``name?`` and ``name??`` work as in IPython.
- ``%matplotlib``, ``%config``, ``%load_ext``, ``%reload_ext`` and ``%autoreload`` are skipped. Any
  other magic is a ``UsageError``, and the cell doesn't run.
- ``_`` is the last value. There is no ``In``, ``Out`` or ``get_ipython``.
"""

from __future__ import annotations

import builtins
import contextlib
import inspect
from typing import TYPE_CHECKING, Any

from snakepit._interpreter.confined.imitation import magics, source
from snakepit._interpreter.confined.imitation.pictures import Pictures, text_of

if TYPE_CHECKING:
    from types import CodeType

    from snakepit._interpreter.confined.hostlink import HostLink
    from snakepit._interpreter.confined.workspace import Workspace
    from snakepit._interpreter.messages import Run


class Imitation:
    """The Evaluator of edition 1."""

    def __init__(self, workspace: Workspace, link: HostLink) -> None:
        """Adds display to the builtins."""
        self._workspace = workspace
        self._pictures = Pictures(link)
        vars(builtins).update(display=self._pictures.display, __magics__=magics)

    def evaluate(self, code: str, request: Run) -> tuple[object, str] | None:
        """Gives the last expression and its text, or raises what the cell has raised."""
        workspace = self._workspace
        name = f"<cell {workspace.cells}>"
        self._pictures.keeps_figures = request.console
        workspace.add_source(name, code)
        cell = source.compile_cell(code, name, workspace.futures)
        workspace.futures = cell.futures
        workspace.imports.update(dict.fromkeys(cell.imports))
        self._pictures.prepare(cell.imports)
        with magics.timed() if cell.is_timed else contextlib.nullcontext():
            value = self._value_of([cell.body, *filter(None, [cell.last])])
        shown = None if value is None else (value, workspace.context.run(self._show, value))
        if not cell.has_definitions:
            workspace.drop_source(name)
        return shown

    def show_open_figures(self) -> None:
        """Sends and closes the figures of pyplot."""
        self._pictures.show_open_figures()

    def take_left_out(self) -> list[str]:
        """Ends a cell, and says what its result lacks."""
        return self._pictures.take_left_out()

    def _value_of(self, parts: list[CodeType]) -> Any:
        """Gives the last part's value. If one part awaits, all run on the loop."""
        workspace = self._workspace
        if any(map(_awaits, parts)):
            return workspace.run_on_loop(self._awaited_value_of(parts))
        return [workspace.context.run(eval, code, workspace.namespace) for code in parts][-1]

    async def _awaited_value_of(self, parts: list[CodeType]) -> Any:
        value = None
        for code in parts:
            value = eval(code, self._workspace.namespace)  # noqa: S307  that's the job
            if _awaits(code):
                value = await value
        return value

    def _show(self, value: object) -> str:
        vars(builtins)["_"] = value
        self._pictures.show(value)
        return text_of(value)


def _awaits(code: CodeType) -> bool:
    return bool(code.co_flags & inspect.CO_COROUTINE)
