"""Finds a hand-written cache or check that reads ``*args`` and not ``**kwargs``.

Wrappers get a tool's arguments by name. So such a cache would give all callers the first result,
and such a check would pass everything.
"""

from __future__ import annotations

import ast
import dis
import functools
import inspect
import math
import re
import textwrap
import tokenize
from dataclasses import dataclass
from types import CodeType, MethodType
from typing import TYPE_CHECKING, Any, Final

from snakepit._api import layers
from snakepit._tools.wrappercode import KeywordUse

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_OF_WRAPT: Final = 4
_OUTPUT: Final = ("print", "log", "trace", "debug", "info", "warning", "error", "exception")
_STORING_METHODS: Final = ("set", "setex", "setdefault", "put", "add")


@dataclass(frozen=True, slots=True)
class Memoizer:
    """A wrapper that keeps results under its ``*args`` alone."""

    name: str
    takes_places: bool
    """No wrapper of the function depends on getting the arguments by name."""


def find(chain: list[Any]) -> Memoizer | None:
    """Looks for such a wrapper among a function's layers, of which the outermost is the first."""
    binding = (MethodType, staticmethod, classmethod)
    wrappers = [layers.own_function(layer) for layer in chain[:-1] if type(layer) not in binding]
    passing = [f.__code__ for f in wrappers if f is not None and _only_passes_on(f.__code__)]
    found = next(filter(_stores_under_places, passing), None)
    if found is None and not any(map(_has_key_of_places, chain[:-1])):
        return None
    innermost = layers.own_signature(chain[-1]).parameters
    # A line for the log may read an argument, as in kwargs.get("user").
    reads = any(KeywordUse(f, innermost).needed() & innermost.keys() for f in wrappers if f)
    if found is None:  # cachetools is the one wrapper that does more than pass kwargs on
        return Memoizer("cached", takes_places=len(passing) + 1 == len(wrappers) and not reads)
    name = found.co_qualname.partition(".")[0]
    return Memoizer(name, takes_places=len(passing) == len(wrappers) and not reads)


def reader_of_places(chain: list[Any], bound: int) -> str:
    """Names a wrapper that checks or changes items of ``*args``, and none of ``**kwargs``."""
    functions = filter(None, map(layers.own_function, chain[:-1]))
    for code in filter(_only_passes_on, (f.__code__ for f in functions)):
        loops = (n for n in ast.walk(_tree_of(code)) if isinstance(n, ast.For | ast.comprehension))
        all_places = rf"(?<![\w*.]){_arguments_of(code).varargs}\b(?!\[\d+])"
        has_loop = any(re.search(all_places, ast.unparse(loop.iter)) for loop in loops)
        if (has_loop or _compares_a_place(code, bound)) and _refuses_or_replaces(code):
            return str(code.co_qualname).partition(".")[0]
    return ""


def _arguments_of(code: CodeType) -> inspect.Arguments:
    """Gives a wrapper's parameters. wrapt passes ``wrapped, instance, args, kwargs`` plainly."""
    own = inspect.getargs(code)
    is_for_wrapt = own.args[-2:] == ["args", "kwargs"] and len(own.args) >= _OF_WRAPT
    return inspect.Arguments([], "args", "kwargs") if is_for_wrapt else own


def _has_key_of_places(layer: Any) -> bool:
    """Recognizes cachetools with a ``key=lambda *args, **kwargs: …`` that ignores kwargs."""
    key = inspect.getattr_static(layer, "cache_key", None)
    if type(layer).__module__.startswith("cachetools"):  # a method's key has the instance bound
        key = layers.layers_of(getattr(layer, "cache_key", None))[-1]
    if not inspect.isfunction(key):
        return False
    own = inspect.getargs(key.__code__)
    steps = (step.argval for step in dis.get_instructions(key))
    used = [name for one in steps for name in (one if type(one) is tuple else (one,))]
    return bool(own.varargs and own.varkw) and own.varargs in used and own.varkw not in used


def _compares_a_place(code: CodeType, bound: int) -> bool:
    """Finds a test such as ``args[0] < 0``, of another place than a method's instance."""
    first = 0 if code.co_argcount else bound  # the wrapper may get the instance beside its args
    places = {f"{_arguments_of(code).varargs}[{i}]" for i in range(first, first + 3)}
    tests = (n for n in ast.walk(_tree_of(code)) if isinstance(n, ast.Compare))
    return any(ast.unparse(n) in places for t in tests for n in (t.left, *t.comparators))


def _refuses_or_replaces(code: CodeType) -> bool:
    """Tells a wrapper that can change a call from one that only describes it for a log."""
    nodes = list(ast.walk(_tree_of(code)))
    exits = [n for n in nodes if isinstance(n, ast.Assert | ast.Return) or getattr(n, "exc", None)]
    after_failure = {n for h in nodes if isinstance(h, ast.ExceptHandler) for n in ast.walk(h)}
    stored = {n.id for n in nodes if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)}
    checks = (step for n in nodes if isinstance(n, ast.For) for step in n.body)
    has_check = any(isinstance(s, ast.Expr) and isinstance(s.value, ast.Call) for s in checks)
    return len(set(exits) - after_failure) > 1 or has_check or _arguments_of(code).varargs in stored


@functools.lru_cache(maxsize=256)
def _tree_of(code: CodeType) -> ast.AST:
    """Parses a function, without its logging; the tree is empty if its source is missing."""
    try:
        tree = ast.parse(textwrap.dedent(inspect.getsource(code)))
    except (OSError, SyntaxError, tokenize.TokenError):
        return ast.parse("")
    for node in ast.walk(tree):
        if isinstance(node, ast.Expr) and _only_logs(node.value):
            node.value = ast.Constant(None)
    return tree


def _only_logs(node: ast.expr) -> bool:
    """Recognizes a call that writes values out, unless it needs a key, as in ``kwargs["user"]``."""
    is_output = isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[2] in _OUTPUT
    return is_output and not any(isinstance(part, ast.Subscript) for part in ast.walk(node))


def _only_passes_on(code: CodeType) -> bool:
    """Reports whether a wrapper uses ``**kwargs`` only in ``f(*args, **kwargs)``, for one f."""
    own = _arguments_of(code)
    is_method = code.co_name == "__call__" and len(own.args) == 1
    has_only_receiver = is_method or own.args in ([], ["self"], ["cls"])
    if not own.varargs or not own.varkw or not has_only_receiver:
        return False
    nodes = list(ast.walk(_tree_of(code)))
    uses = [n for n in nodes if isinstance(n, ast.Name) and n.id == own.varkw]
    end = f"*{own.varargs}, **{own.varkw})"
    calls = [n for n in nodes if isinstance(n, ast.Call) and ast.unparse(n).endswith(end)]
    # f may be an argument too, as in retrying(f, *args, **kwargs).
    targets = [set(map(ast.unparse, [c.func, *c.args[:-1]])) - set(own.args) for c in calls]
    return len(calls) == len(uses) > 0 and bool(set.intersection(*targets))


def _stores_under_places(code: CodeType) -> bool:
    own, tree = _arguments_of(code), _tree_of(code)
    # Only the call uses **kwargs, so what is made of them is the result.
    results = _made_of(str(own.varkw), tree)
    places = _made_of(str(own.varargs), tree) - results
    keys = [_names([key]) for key, kept in _stores(tree) if _names(kept) & results]
    is_stored = any(key & places and not key & results for key in keys)
    # A wrapper that only records results, or falls back on them, looks nothing up before its call.
    last_call = max(
        n.lineno for n in ast.walk(tree) if isinstance(n, ast.Name) and n.id == own.varkw
    )
    asked = [key for key in _lookups(tree) if key.lineno <= last_call]
    if is_stored and _names(asked) & places:
        return True
    return _keeps_elsewhere(tree, str(own.varargs), results, last_call)


def _keeps_elsewhere(tree: ast.AST, args: str, results: set[str], last_call: int) -> bool:
    """Recognizes a cache in files, a database or helpers.

    It returns something that it has found by all of ``*args`` before its call, and hands the call's
    result to a function together with something that is made of ``*args``.
    """
    nodes = list(ast.walk(tree))
    if any(_is_item_of(args, node) for node in nodes):
        return False  # it may work with the instance alone
    places = _made_of(args, tree, before=last_call)
    early = [n for n in nodes if isinstance(n, ast.Return) and n.lineno < last_call]
    late = [_names([n]) for n in nodes if isinstance(n, ast.Call) and n.lineno > last_call]
    keys = _made_of(args, tree) - results
    return bool(_names(early) & places - {args}) and any(n & results and n & keys for n in late)


def _is_item_of(name: str, node: ast.AST) -> bool:
    is_item = isinstance(node, ast.Subscript) and not isinstance(node.slice, ast.Slice)
    return is_item and ast.unparse(node).startswith(f"{name}[")


def _lookups(tree: ast.AST) -> Iterator[ast.expr]:
    """Gives the key of each ``key in a``, ``a[key]`` and ``a.get(key)``."""
    for node in ast.walk(tree):
        match node:
            case (
                ast.Compare(key, [ast.In() | ast.NotIn()])
                | ast.Subscript(_, key, ast.Load())
                | ast.Call(ast.Attribute(attr="get" | "exists" | "setdefault"), [key, *_])
            ):
                yield key
            case _:
                pass


def _made_of(name: str, tree: ast.AST, before: float = math.inf) -> set[str]:
    """Gives a variable, and those that are computed from it before a line."""
    found = {name}
    for targets, value in sorted(_assignments(tree), key=lambda pair: pair[1].lineno):
        if value.lineno < before and _names([value]) & found:
            found |= {target.id for target in targets if isinstance(target, ast.Name)}
    return found


def _assignments(tree: ast.AST) -> Iterator[tuple[list[ast.expr], ast.expr]]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Assign):
            yield node.targets, node.value
        elif isinstance(node, ast.AnnAssign | ast.AugAssign | ast.NamedExpr) and node.value:
            yield [node.target], node.value
        elif isinstance(node, ast.withitem) and node.optional_vars:
            yield [node.optional_vars], node.context_expr


def _stores(tree: ast.AST) -> Iterator[tuple[ast.expr, list[ast.expr]]]:
    """Gives the key and the values of each ``a[key] = value`` and ``a.set(key, value)``."""
    for node in ast.walk(tree):
        match node:
            case ast.Assign(targets, value):
                yield from ((t.slice, [value]) for t in targets if isinstance(t, ast.Subscript))
            case ast.Call(ast.Attribute(attr=method), [key, *values]) if method in _STORING_METHODS:
                yield key, values
            case _:
                pass


def _names(nodes: Iterable[ast.AST]) -> set[str]:
    return {part.id for node in nodes for part in ast.walk(node) if isinstance(part, ast.Name)}
