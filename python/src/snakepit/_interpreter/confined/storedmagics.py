"""Serves the functions in checkpoints of version 1.1, whose cells could run without IPython.

That version compiled a magic or a ``!`` line to a call such as ``__magics__.shell(line)``. If
IPython wasn't installed, it also led ``import IPython`` to a module of the SDK. Checkpoints have
that bytecode, so these functions keep their names and parameters.
"""

from __future__ import annotations

import ast
import builtins
import inspect
import sys
from typing import Any, Final

import IPython

from snakepit._interpreter.confined import commands
from snakepit._interpreter.confined import shell as shells

_NAME_OF_IPYTHON: Final = "snakepit._interpreter.confined.ipython"


def install() -> None:
    """Makes the names known that stored functions use."""
    vars(builtins)["__magics__"] = sys.modules[__name__]
    sys.modules[_NAME_OF_IPYTHON] = IPython


def shell(command: str) -> None:
    """Runs ``!command``."""
    commands.show(shells.instance().var_expand(command, depth=1))


def shell_lines(command: str) -> list[str]:
    """Runs ``x = !command``."""
    return commands.output_of(shells.instance().var_expand(command, depth=1)).splitlines()


def skip_install(line: str) -> None:
    """Stands for a line like ``!pip install``."""
    commands.skip_install(line)


def skip_autoreload(_line: str) -> None:
    """Stands for ``%autoreload``."""
    sys.stderr.write("Skipped `%autoreload`: after a module's change, call importlib.reload.\n")


def change_folder(line: str) -> None:
    """Runs ``%cd``."""
    _run_magic("cd", line)


def working_folder(line: str) -> Any:
    """Runs ``%pwd``."""
    return _run_magic("pwd", line)


def time_once(code: str) -> Any:
    """Runs ``%time``."""
    return _run_magic("time", code)


def time_often(line: str) -> Any:
    """Runs ``%timeit``."""
    return _run_magic("timeit", line)


async def time_awaited(code: str) -> Any:
    """Runs the line of a ``%time`` that awaits. IPython can't time that inside a function."""
    frame = sys._getframe(1)  # noqa: SLF001  the stored function's
    is_expression = [type(node) for node in ast.parse(code).body] == [ast.Expr]
    mode = "eval" if is_expression else "exec"
    compiled = compile(code, "<timed>", mode, ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
    value = eval(compiled, frame.f_globals, frame.f_locals)  # noqa: S307  the cell's own code
    return await value if compiled.co_flags & inspect.CO_COROUTINE else value


def describe(value: Any, *, with_source: bool) -> None:
    """Runs ``value?`` or ``value??``."""
    magic = shells.instance().find_line_magic("pinfo2" if with_source else "pinfo")
    magic("value", namespaces=[("Interactive", {"value": value})])


def _run_magic(name: str, line: str) -> Any:
    """Runs a magic among the variables of the stored function."""
    return shells.instance().run_line_magic(name, line, _stack_depth=3)
