"""Finds the lines at which an import seeds a generator with a number that it has drawn or read."""

from __future__ import annotations

import ast
import contextlib
import re
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

_SEEDERS: Final = re.compile(
    r"\w*seed(s|_everything|_all)?|Random(State)?|default_rng|SeedSequence|PCG64|MT19937"
)
_DRAWS: Final = re.compile(
    r"rand(om|int|range|bytes|below|bits)?|getrandbits|integers|choice|uniform|urandom|uuid[14]"
    r"|time|time_ns|(perf_counter|monotonic)(_ns)?|(utc)?now|getpid|hash|token_\w+"
)


def lines_in(file: str) -> Iterator[str]:
    """Gives each as file:line. It reads the module's body, each @preload, and what these call."""
    with contextlib.suppress(OSError, SyntaxError, ValueError, RecursionError):  # no source
        drawn: set[str] = set()
        tree = ast.parse(Path(file).read_bytes())
        called = {_name_of(n.func) for n in _run_at_import(tree, set()) if isinstance(n, ast.Call)}
        for node in _run_at_import(tree, called):
            if isinstance(node, ast.Assign | ast.AnnAssign) and _is_drawn(node, drawn):
                targets = node.targets if isinstance(node, ast.Assign) else [node.target]
                drawn |= set(map(_name_of, targets)) - {""}
            elif isinstance(node, ast.Call) and _SEEDERS.fullmatch(_name_of(node.func)):
                arguments = [*node.args, *node.keywords]
                if any(_is_drawn(argument, drawn) for argument in arguments):
                    yield f"{file}:{node.lineno}"


def _run_at_import(node: ast.AST, called: set[str]) -> Iterator[ast.AST]:
    is_function = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda)
    is_preload = "preload" in map(_name_of, getattr(node, "decorator_list", ()))
    if not is_function or is_preload or getattr(node, "name", None) in called:
        yield node
        for child in ast.iter_child_nodes(node):
            yield from _run_at_import(child, called)


def _is_drawn(node: ast.AST, variables: set[str]) -> bool:
    calls = (part.func for part in ast.walk(node) if isinstance(part, ast.Call))
    names = map(_name_of, ast.walk(node))
    return any(map(_DRAWS.fullmatch, map(_name_of, calls))) or not variables.isdisjoint(names)


def _name_of(node: ast.AST) -> str:
    return getattr(node, "id", "") or getattr(node, "attr", "")
