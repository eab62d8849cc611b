"""Runs a cell's code in IPython's shell, as Jupyter's kernel does."""

from __future__ import annotations
import __future__

import ast
import contextlib
import sys
import warnings
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from IPython.core.interactiveshell import ExecutionResult
from IPython.display import display

from snakepit._interpreter import messages
from snakepit._interpreter.confined import (
    figures,
    outline,
    settings,
    shell,
    storedmagics,
    tracebacks,
)
from snakepit._interpreter.plain import cut

if TYPE_CHECKING:
    from snakepit._interpreter.confined.hostlink import HostLink
    from snakepit._interpreter.confined.workspace import Workspace

_INLINE: Final = "matplotlib_inline.backend_inline"
_TOO_LARGE: Final = f"An output of more than {messages.MAX_SHOWN} bytes is left out."


def warm_up() -> None:
    """Does in a forkserver what each session's first cell would do."""
    found = shell.instance()
    found.transform_cell("1")
    found.display_formatter.format(1)
    _choose_backend()


class Notebook:
    """Runs a cell's code, and sends what that shows."""

    def __init__(self, workspace: Workspace, link: HostLink) -> None:
        """Gives the shell the workspace's variables."""
        self._workspace, self._link = workspace, link
        self._request = messages.Run("", 0, tables=False)
        self._sources: list[str] = []  # the names of the cell, and of the cells that it runs
        self._has_definitions = False
        self._values: list[str] = []
        self._left_out: list[str] = []
        self._shell = found = shell.instance()
        found.send, found.name_source = self._send, self._name_source
        found.loop_runner = workspace.run_on_loop
        found.ast_transformers.append(self)
        found.events.callbacks["post_execute"].insert(0, self._hold_figures)
        found.init_create_namespaces(user_module=sys.modules["__main__"])
        found.history_manager.dir_hist[:] = [Path.cwd()]
        found.home_dir = str(Path.home())
        found.init_user_ns()
        storedmagics.install()
        settings.note_defaults("IPython")
        workspace.namespace.pop("__builtin__", None)
        workspace.hidden = found.user_ns_hidden

    def evaluate(self, code: str, request: messages.Run) -> tuple[object, str] | None:
        """Gives the last expression and its text, or raises what the cell has raised."""
        self._request = request
        self._sources, self._values, self._has_definitions = [], [], False
        self._count_as(self._workspace.cells)
        _choose_backend()
        self._shell.compile.flags |= self._workspace.futures
        result = self._run(code)
        self._workspace.futures = self._shell.compile.flags & __future__.annotations.compiler_flag
        failure = result.error_before_exec or result.error_in_exec
        self._tidy_up(failure)
        if failure is not None:
            raise failure
        for name in () if self._has_definitions else self._sources:
            self._workspace.drop_source(name)
        return (result.result, "\n".join(self._values)) if self._values else None

    def show_open_figures(self) -> None:
        """Sends the figures of another backend than IPython's, such as Agg."""
        inline = sys.modules.get(_INLINE)
        closes = inline is None or inline.InlineBackend.instance().close_figures
        if closes and not self._request.console:
            figures.show_open(_show_figure)

    def take_left_out(self) -> list[str]:
        """Ends a cell, and says what its result lacks."""
        left_out, self._left_out = self._left_out, []
        return left_out

    def visit(self, tree: ast.AST) -> ast.AST:
        """Sees each tree before IPython runs it, also that of a magic."""
        nodes = list(ast.walk(tree))
        imports = outline.imports_in(nodes)
        self._workspace.imports.update(dict.fromkeys(imports))
        self._has_definitions |= outline.has_definitions(nodes)
        figures.prepare(imports, _show_figure, display)
        return tree

    def _count_as(self, number: int) -> None:
        """Keeps In[n] and Out[n] at the cell's number, also after a restore."""
        self._shell.execution_count = number
        history = self._shell.history_manager
        for inputs in (history.input_hist_parsed, history.input_hist_raw):
            inputs.extend([""] * (number - len(inputs)))

    def _run(self, code: str) -> Any:
        if self._awaits(code):  # its task enters the context
            return self._shell.run_cell(code, store_history=True)
        return self._workspace.context.run(self._shell.run_cell, code, store_history=True)

    def _awaits(self, code: str) -> bool:
        if "await" not in code and "async" not in code:
            return False
        with contextlib.suppress(Exception), warnings.catch_warnings(action="ignore"):
            transformed = self._shell.transform_cell(code)
            return bool(self._shell.should_run_async(code, transformed_cell=transformed))
        return False  # the run reports the error

    def _tidy_up(self, failure: BaseException | None) -> None:
        """Prints the errors that didn't end the cell, and frees the frames of all."""
        for other in self._shell.failures:
            if other is not failure:
                sys.stderr.write(tracebacks.describe(other, self._request.max_value).traceback)
        self._shell.failures.clear()
        self._shell.last_execution_result = ExecutionResult(None)
        # %%bash leaves a thread, for which each rollback would have to copy the variables.
        scripts = self._shell.magics_manager.registry.get("ScriptMagics")
        if getattr(scripts, "event_loop", None) is not None and not scripts.bg_processes:
            _stop_loop_of(scripts)

    def _name_source(self, code: str) -> str:
        part = f".{len(self._sources)}" if self._sources else ""
        self._sources.append(f"<cell {self._workspace.cells}{part}>")
        self._workspace.add_source(self._sources[-1], code)
        return self._sources[-1]

    def _send(self, shown: messages.Shown) -> None:
        text = shown.bundle.get("text/plain")
        if shown.kind == "value":
            self._values.append(text or "")
        if shown.kind == "value" and text is not None:
            shown.bundle["text/plain"] = cut(text, self._request.max_value)
        while _size(shown) > messages.MAX_SHOWN:
            del shown.bundle[max(shown.bundle, key=lambda kind: len(shown.bundle[kind]))]
            self._left_out = [_TOO_LARGE]
        with contextlib.suppress(Exception):  # the cell may have replaced the stream
            sys.stdout.flush()
        self._link.show(shown)

    def _hold_figures(self) -> None:
        """Keeps IPython's backend from showing and closing a prompt's figures at each line."""
        if self._request.console and _INLINE in sys.modules:
            vars(sys.modules[_INLINE].show)["_draw_called"] = False


def _size(shown: messages.Shown) -> int:
    return sum(len(kind.encode()) + len(text.encode()) for kind, text in shown.bundle.items())


def _choose_backend() -> None:
    """Has pyplot load its backend, which teaches the shell to show figures."""
    if "matplotlib.pyplot" in sys.modules and _INLINE not in sys.modules:
        with contextlib.suppress(Exception):  # a cell that draws gets the error
            sys.modules["matplotlib.pyplot"].draw_if_interactive()


def _show_figure(figure: Any) -> None:
    picture = figures.Picture()
    try:
        figure.savefig(picture, format="png", bbox_inches="tight")
    finally:
        figures.close(figure)
    display({"text/plain": repr(figure), "image/png": picture.getvalue()}, raw=True)


def _stop_loop_of(scripts: Any) -> None:
    if hasattr(scripts, "stop_event_loop"):
        scripts.stop_event_loop()
    else:  # an older IPython
        scripts.event_loop.call_soon_threadsafe(scripts.event_loop.stop)
        scripts.event_loop = None
