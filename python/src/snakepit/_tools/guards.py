"""Finds a hand-written check that reads ``*args`` and not ``**kwargs``.

Wrappers get a tool's arguments by name, so such a check would pass everything.
"""

from __future__ import annotations

import ast
import re
from typing import TYPE_CHECKING, Any

from snakepit._api import layers
from snakepit._tools.wrappersource import arguments_of, only_passes_on, tree_of

if TYPE_CHECKING:
    from types import CodeType


def reader_of_places(chain: list[Any], bound: int) -> str:
    """Names a wrapper that checks or changes items of ``*args``, and none of ``**kwargs``."""
    functions = filter(None, map(layers.own_function, chain[:-1]))
    for code in filter(only_passes_on, (f.__code__ for f in functions)):
        loops = (n for n in ast.walk(tree_of(code)) if isinstance(n, ast.For | ast.comprehension))
        all_places = rf"(?<![\w*.]){arguments_of(code).varargs}\b(?!\[\d+])"
        has_loop = any(re.search(all_places, ast.unparse(loop.iter)) for loop in loops)
        if (has_loop or _compares_a_place(code, bound)) and _refuses_or_replaces(code):
            return str(code.co_qualname).partition(".")[0]
    return ""


def _compares_a_place(code: CodeType, bound: int) -> bool:
    """Finds a test such as ``args[0] < 0``, of another place than a method's instance."""
    first = 0 if code.co_argcount else bound  # the wrapper may get the instance beside its args
    places = {f"{arguments_of(code).varargs}[{i}]" for i in range(first, first + 3)}
    tests = (n for n in ast.walk(tree_of(code)) if isinstance(n, ast.Compare))
    return any(ast.unparse(n) in places for t in tests for n in (t.left, *t.comparators))


def _refuses_or_replaces(code: CodeType) -> bool:
    """Tells a wrapper that can change a call from one that only describes it for a log."""
    nodes = list(ast.walk(tree_of(code)))
    exits = [n for n in nodes if isinstance(n, ast.Assert | ast.Return) or getattr(n, "exc", None)]
    after_failure = {n for h in nodes if isinstance(h, ast.ExceptHandler) for n in ast.walk(h)}
    stored = {n.id for n in nodes if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)}
    checks = (step for n in nodes if isinstance(n, ast.For) for step in n.body)
    has_check = any(isinstance(s, ast.Expr) and isinstance(s.value, ast.Call) for s in checks)
    return len(set(exits) - after_failure) > 1 or has_check or arguments_of(code).varargs in stored
