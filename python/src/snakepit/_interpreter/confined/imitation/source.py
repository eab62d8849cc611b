"""Compiles a cell as a notebook does: with a last expression, await, and Jupyter's lines."""

from __future__ import annotations
import __future__

import ast
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from snakepit._interpreter.confined import commands, ipython, outline

if TYPE_CHECKING:
    from types import CodeType

_FLAGS: Final = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
_MAX_SPECIAL_LINES: Final = 100
_FUTURES: Final = __future__.annotations.compiler_flag  # all others are always on
_SPECIAL: Final = re.compile(r"(?P<target>[\w.,\[\]'\" *]+=\s*)?(?P<line>[%!].*)")
_QUESTION: Final = re.compile(r"(\?{0,2})([^\W\d][\w.\[\]'\"]*)(\?{0,2})")
_CELL_MAGIC: Final = re.compile(r"((?:[ \t]*(?:#.*)?\n)*)[ \t]*%%(\w+)(.*)\n?")
_CELL_MAGICS: Final = ("time", "timeit", "bash", "sh", "writefile")
# The functions of `magics` that take the rest of the line.
_LINE_MAGICS: Final = {
    "%time": "time_once",
    "%timeit": "time_often",
    "%cd": "change_folder",
    "%pwd": "working_folder",
    "%autoreload": "skip_autoreload",
}
# These set a notebook up, and change nothing that a result shows.
_NEEDLESS: Final = re.compile(r"%(matplotlib|config|load_ext|reload_ext)\b")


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
    futures: int
    """The compiler's flags for the next cell."""
    is_timed: bool


def compile_cell(code: str, name: str, futures: int) -> Compiled:
    """Compiles a cell whose lines end with a line feed alone.

    Raises:
        SyntaxError: it isn't Python.
        UsageError: it has a magic of IPython that `magics` lacks.
    """
    code, is_timed = _without_cell_magic(_dedented(code))
    tree, code = _parse(code, name)
    nodes = list(ast.walk(tree))
    ipython.redirect_imports(nodes)
    imports = outline.imports_in(nodes)
    last = None
    if tree.body and isinstance(tree.body[-1], ast.Expr) and not _is_muted(code, tree.body[-1]):
        expression = ast.Expression(tree.body[-1].value)
        last = compile(expression, name, "eval", _FLAGS, dont_inherit=True)
        del tree.body[-1]
    body = compile(tree, name, "exec", _FLAGS | futures, dont_inherit=True)
    has_definitions = outline.has_definitions(nodes)
    return Compiled(body, last, imports, has_definitions, body.co_flags & _FUTURES, is_timed)


def _dedented(code: str) -> str:
    """Takes the first statement's indentation from each line that has it."""
    first = re.search(r"^([ \t]*)[^\s#]", code, re.MULTILINE)
    if first is None or not first[1]:
        return code
    return "\n".join(line.removeprefix(first[1]) for line in code.split("\n"))


def _without_cell_magic(code: str) -> tuple[str, bool]:
    """Gives the cell as Python, and whether it's to be timed. Its lines keep their numbers."""
    magic = _CELL_MAGIC.match(code)
    if magic is None:
        return code, False
    before, name, line, body = magic[1], magic[2], magic[3].strip(), code[magic.end() :]
    if name in _CELL_MAGICS and not body.strip():
        msg = f"%%{name} is a cell magic, but the cell's body is empty"
        raise UsageError(msg)
    match name:
        case "time" if line and not line.startswith("#"):
            raise UsageError("%%time takes no code on its own line; begin with the next line")
        case "time":
            return f"{before}\n{_dedented(body)}", True
        case "timeit":
            return f"{before}__magics__.time_often({line!r}, {body!r})", False
        case "bash" | "sh":
            return f"{before}__magics__.script({name!r}, {line!r}, {body!r})", False
        case "writefile":
            return f"{before}__magics__.write_file({line!r}, {body!r})", False
    raise _unknown("%%" + name)


def _parse(code: str, name: str) -> tuple[ast.Module, str]:
    """Replaces only lines at which the parser fails, so texts and formulas stay as they are."""
    lines = code.split("\n")
    for _ in range(_MAX_SPECIAL_LINES):
        try:
            return ast.parse(code, name), code
        except SyntaxError as e:
            failure = e  # a UsageError raised here would show it as its context
        at = (failure.lineno or 0) - 1
        line = lines[at] if 0 <= at < len(lines) else ""
        is_replaced = "__magics__" in line
        end = at + 1
        while line.endswith("\\") and end < len(lines):
            line = f"{line[:-1]} {lines[end]}"
            end += 1
        statement = None if is_replaced else _statement_for(line.strip())
        if statement is None:
            raise failure
        lines[at:end] = line.removesuffix(line.lstrip()) + statement, *[""] * (end - at - 1)
        code = "\n".join(lines)
    return ast.parse(code, name), code


def _statement_for(line: str) -> str | None:
    if _NEEDLESS.match(line):
        return "pass"
    if commands.INSTALLS.match(line):
        return f"__magics__.skip_install({line!r})"
    question = _QUESTION.fullmatch(line)
    if question is not None and "?" in line:
        return f"__magics__.describe({question[2]}, with_source={'??' in line})"
    special = _SPECIAL.fullmatch(line)
    if special is None:
        return None
    target, line = special["target"] or "", special["line"]
    magic, _, rest = line.partition(" ")
    if line.startswith("!!"):
        return f"{target}__magics__.shell_lines({line[2:]!r})"
    if line.startswith("!") or magic == "%ls":
        return f"{target}__magics__.{'shell_lines' if target else 'shell'}({line[1:]!r})"
    if magic == "%time" and re.search(r"\bawait\b", rest):
        return f"{target}await __magics__.time_awaited({rest.strip()!r})"
    if magic not in _LINE_MAGICS:
        raise _unknown(magic)
    return f"{target}__magics__.{_LINE_MAGICS[magic]}({rest.strip()!r})"


def _unknown(magic: str) -> UsageError:
    if magic.removeprefix("%%") in _CELL_MAGICS:
        return UsageError(f"{magic} must come before all code of its cell")
    return UsageError(
        f"{magic} is a magic of IPython that this interpreter lacks; use plain Python"
    )


def _is_muted(code: str, last: ast.stmt) -> bool:
    """Tells whether a semicolon follows the statement."""
    line = code.split("\n")[(last.end_lineno or 1) - 1].encode()
    return line[last.end_col_offset :].lstrip().startswith(b";")
