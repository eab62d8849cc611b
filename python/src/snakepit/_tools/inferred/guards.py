"""Finds a hand-written check that reads ``*args`` and not ``**kwargs``.

Wrappers get a tool's arguments by name, so such a check would pass everything.
"""

from __future__ import annotations

import ast
import re
from typing import TYPE_CHECKING, Any

from snakepit._api import layers
from snakepit._tools.inferred.wrappersource import arguments_of, is_output, only_passes_on, tree_of

if TYPE_CHECKING:
    from types import CodeType


def reader_of_places(chain: list[Any], bound: int) -> str:
    """Names a wrapper that checks or changes items of ``*args``, and none of ``**kwargs``."""
    functions = filter(None, map(layers.own_function, chain[:-1]))
    for code in (f.__code__ for f in functions):
        if _passes_changed_places(code) or (only_passes_on(code) and _checks_places(code, bound)):
            return str(code.co_qualname).partition(".")[0]
    return ""


def _checks_places(code: CodeType, bound: int) -> bool:
    args, nodes = arguments_of(code).varargs, list(ast.walk(tree_of(code)))
    first = 0 if code.co_argcount else bound  # the wrapper may get the instance beside its args
    places = {f"{args}[{i}]" for i in range(first, first + 3)}
    steps = (n.value for n in nodes if isinstance(n, ast.Expr) and not is_output(n.value))
    calls = (step.value if isinstance(step, ast.Await) else step for step in steps)
    if any(ast.unparse(a) in places for c in calls if isinstance(c, ast.Call) for a in c.args):
        return True
    has_place = any(ast.unparse(n) in places for n in nodes if isinstance(n, ast.Subscript))
    return (has_place or _loops_over(str(args), nodes)) and _refuses_or_replaces(code)


def _passes_changed_places(code: CodeType) -> bool:
    """Recognizes ``f(*map(clean, args), **kwargs)``, also with a variable for the new places."""
    own = arguments_of(code)
    if not own.varargs or not own.varkw:
        return False
    nodes = list(ast.walk(tree_of(code)))
    uses = [n for n in nodes if isinstance(n, ast.Name) and n.id == own.varkw]
    calls = [n for n in nodes if isinstance(n, ast.Call) and [k.value for k in n.keywords] == uses]
    starred = [a.value for call in calls for a in call.args if isinstance(a, ast.Starred)]
    is_changed = any(ast.unparse(places) != own.varargs for places in starred)
    return bool(uses) and is_changed and _loops_over(own.varargs, nodes)


def _loops_over(args: str, nodes: list[ast.AST]) -> bool:
    loops = [n.iter for n in nodes if isinstance(n, ast.For | ast.comprehension)]
    loops += [n for n in nodes if isinstance(n, ast.Call) and ast.unparse(n.func) == "map"]
    return any(re.search(rf"(?<![\w*.]){args}\b(?!\[\d+])", ast.unparse(loop)) for loop in loops)


def _refuses_or_replaces(code: CodeType) -> bool:
    """Tells a wrapper that can change a call from one that only describes it for a log."""
    nodes = list(ast.walk(tree_of(code)))
    exits = [n for n in nodes if isinstance(n, ast.Assert | ast.Return) or getattr(n, "exc", None)]
    after_failure = {n for h in nodes if isinstance(h, ast.ExceptHandler) for n in ast.walk(h)}
    stored = {n.id for n in nodes if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)}
    checks = (step for n in nodes if isinstance(n, ast.For) for step in n.body)
    has_check = any(isinstance(s, ast.Expr) and isinstance(s.value, ast.Call) for s in checks)
    return len(set(exits) - after_failure) > 1 or has_check or arguments_of(code).varargs in stored
