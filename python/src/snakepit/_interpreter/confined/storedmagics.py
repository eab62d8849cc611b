"""Serves the functions in checkpoints of version 1.1, whose cells could run without IPython.

That version compiled a magic or a ``!`` line to a call such as ``__magics__.shell(line)``. If
IPython wasn't installed, it also led ``import IPython`` to a module of the SDK. Checkpoints have
that bytecode, so these functions keep their names and parameters.
"""

from __future__ import annotations

import ast
import builtins
import inspect
import re
import sys
from typing import Any, Final

import IPython

from snakepit._interpreter.confined import commands
from snakepit._interpreter.confined import shell as shells

_NAME_OF_IPYTHON: Final = "snakepit._interpreter.confined.ipython"
_FIELD: Final = re.compile(
    r"\{\{|\}\}|\$\$|\$\{[^{}]*\}|\{(?P<code>[^{}]+)\}|\$(?P<name>\w+(?:\.\w+)*)"
)


def install() -> None:
    """Makes the names known that stored functions use."""
    vars(builtins)["__magics__"] = sys.modules[__name__]
    sys.modules[_NAME_OF_IPYTHON] = IPython


def shell(command: str) -> None:
    """Runs ``!command``."""
    commands.show(_expanded(command, _names_of_caller()))


def shell_lines(command: str) -> list[str]:
    """Runs ``x = !command``."""
    return commands.output_of(_expanded(command, _names_of_caller())).splitlines()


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


def _names_of_caller() -> dict[str, Any]:
    frame = sys._getframe(2)  # noqa: SLF001  the stored function's
    return {**frame.f_globals, **frame.f_locals}


def _expanded(command: str, names: dict[str, Any]) -> str:
    """Fills in ``{expression}`` and ``$variable``. IPython's own rules would give another line."""

    def fill(field: re.Match[str]) -> str:
        if field["code"]:
            code, conversion = field["code"], "s"
            if code[-2:] in ("!r", "!s", "!a"):
                code, conversion = code[:-2], code[-1]
            return f"{{!{conversion}}}".format(eval(code, names))  # noqa: S307  the cell's own code
        if field[0].startswith("${") and field[0][2:-1] not in names:
            raise NameError(field[0])
        is_quoted = command.count("'", 0, field.start()) % 2 == 1
        if field["name"] and not is_quoted:
            return _value_of(field["name"], names)
        is_escape = field[0] == "$$" or (field[0] in ("{{", "}}") and "{{" in command)
        return field[0][0] if is_escape else field[0]

    try:
        return _FIELD.sub(fill, command)
    except Exception:  # noqa: BLE001  an expression may raise anything
        return command


def _value_of(path: str, names: dict[str, Any]) -> str:
    """Follows attributes, as in ``$file.name``. What is none stays as text, as in ``$name.csv``."""
    first, *rest = path.split(".")
    value = names[first]
    while rest and hasattr(value, rest[0]) and not callable(getattr(value, rest[0])):
        value = getattr(value, rest.pop(0))
    return ".".join([str(value), *rest])
