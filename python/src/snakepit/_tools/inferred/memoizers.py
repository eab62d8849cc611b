"""Finds a hand-written cache that reads ``*args`` and not ``**kwargs``.

Wrappers get a tool's arguments by name. So such a cache would give all callers the first result.
"""

from __future__ import annotations

import ast
import inspect
import math
from dataclasses import dataclass
from types import CodeType, MethodType
from typing import TYPE_CHECKING, Any, Final

from snakepit._api import layers
from snakepit._tools.inferred.wrappercode import KeywordUse, uses_variable
from snakepit._tools.inferred.wrappersource import arguments_of, only_passes_on, tree_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_STORING_METHODS: Final = ("set", "setex", "setdefault", "put", "add")


@dataclass(frozen=True, slots=True)
class Memoizer:
    """A wrapper that keeps results under its ``*args`` alone."""

    name: str
    takes_places: bool
    """No wrapper of the function depends on getting the arguments by name."""


def find(chain: list[Any]) -> Memoizer | None:
    """Looks for such a wrapper among a function's layers, of which the outermost is the first.

    It knows the usual forms, such as ``seen[args] = f(*args, **kwargs)``. A cache of another form
    must have ``kwargs`` in its key, as ``functools.cache`` does.
    """
    binding = (MethodType, staticmethod, classmethod)
    wrappers = [layers.own_function(layer) for layer in chain[:-1] if type(layer) not in binding]
    passing = [f.__code__ for f in wrappers if f is not None and only_passes_on(f.__code__)]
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


def _has_key_of_places(layer: Any) -> bool:
    """Recognizes cachetools with a ``key=lambda *args, **kwargs: …`` that ignores kwargs."""
    key = inspect.getattr_static(layer, "cache_key", None)
    if type(layer).__module__.startswith("cachetools"):  # a method's key has the instance bound
        key = layers.layers_of(getattr(layer, "cache_key", None))[-1]
    if not inspect.isfunction(key):
        return False
    own = inspect.getargs(key.__code__)
    if not own.varargs or not own.varkw:
        return False
    return uses_variable(key, own.varargs) and not uses_variable(key, own.varkw)


def _stores_under_places(code: CodeType) -> bool:
    own, tree = arguments_of(code), tree_of(code)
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
