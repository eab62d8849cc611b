"""Compiles a cell as a notebook does: with a last expression, await, and Jupyter's lines."""

from __future__ import annotations

import ast
import re
import subprocess
import sys
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from types import CodeType

_FLAGS: Final = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
_MAX_SPECIAL_LINES: Final = 100
_SPECIAL: Final = re.compile(r"(\s*)([%!].*)")
_INSTALLS: Final = re.compile(
    r"[%!]\s*(\S*python\S* -m |\{sys.executable\} -m |uv )?"
    r"(pip3?|conda|mamba|apt|apt-get) .*install"
)
# These set a notebook up, and change nothing that a result shows.
_NEEDLESS: Final = re.compile(r"%(matplotlib|config|load_ext|reload_ext|autoreload)\b")
_DEFINITIONS: Final = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, ast.GeneratorExp)


class UsageError(Exception):
    """The cell has a line that only IPython understands."""


UsageError.__module__ = "builtins"  # a traceback then names it as IPython does


@dataclass(frozen=True, slots=True)
class Compiled:
    """A cell that can run."""

    body: CodeType
    last: CodeType | None
    """Its last statement, if that is an expression whose value is to be shown."""
    imports: list[str]
    has_definitions: bool
    """Code of it may run in later cells."""


def compile_cell(code: str, name: str) -> Compiled:
    """Compiles a cell whose lines end with a line feed alone.

    Raises:
        SyntaxError: it isn't Python.
        UsageError: it has a magic of IPython.
    """
    tree = _parse(code, name)
    nodes = list(ast.walk(tree))
    imports = [alias.name for n in nodes if isinstance(n, ast.Import) for alias in n.names]
    imports += [n.module for n in nodes if isinstance(n, ast.ImportFrom) and n.module]
    last = None
    if tree.body and isinstance(tree.body[-1], ast.Expr) and not _is_muted(code, tree.body[-1]):
        expression = ast.Expression(tree.body[-1].value)
        last = compile(expression, name, "eval", _FLAGS, dont_inherit=True)
        del tree.body[-1]
    body = compile(tree, name, "exec", _FLAGS, dont_inherit=True)
    return Compiled(body, last, imports, any(isinstance(n, _DEFINITIONS) for n in nodes))


def run_special(line: str) -> None:
    """Does what a line that begins with ``!`` or ``%pip`` asks for."""
    if _INSTALLS.match(line):
        text = "packages can't be installed from a cell; import those that the pool has"
        sys.stderr.write(f"Skipped `{line}`: {text}.\n")
    else:
        subprocess.run(line[1:], shell=True, check=False)  # noqa: S602  the cell's own command


def _parse(code: str, name: str) -> ast.Module:
    """Replaces only lines at which the parser fails, so texts and formulas stay as they are."""
    lines = code.split("\n")
    for _ in range(_MAX_SPECIAL_LINES):
        try:
            return ast.parse("\n".join(lines), name)
        except SyntaxError as e:
            at = (e.lineno or 0) - 1
            special = _SPECIAL.fullmatch(lines[at]) if 0 <= at < len(lines) else None
            if special is None:
                raise
        lines[at] = special[1] + _statement_for(special[2].strip())
    return ast.parse("\n".join(lines), name)


def _statement_for(line: str) -> str:
    if _NEEDLESS.match(line):
        return "pass"
    if line.startswith("!") or _INSTALLS.match(line):
        return f"__run_special__({line!r})"
    msg = (
        f"{line.split(maxsplit=1)[0]} is a magic of IPython, and this is plain Python; leave it out"
    )
    raise UsageError(msg)


def _is_muted(code: str, last: ast.stmt) -> bool:
    """Tells whether a semicolon follows the statement."""
    line = code.split("\n")[(last.end_lineno or 1) - 1].encode()
    return line[last.end_col_offset :].lstrip().startswith(b";")
