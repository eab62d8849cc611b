"""Finds the objects that a class of the session's own module hands out again and again."""

from __future__ import annotations

import contextlib
import functools
import gc
import sys
from itertools import pairwise
from typing import Any
from weakref import WeakValueDictionary

from snakepit._values.annotations import read_signature


def is_of_module(value: object, base: type, arguments: tuple[Any, ...]) -> bool:
    """Tells whether a module's ``__new__`` gives this very object, or needs to hear of each one.

    A restore imports the module anew, so its singletons and tables must be made again.
    """
    kind: Any = type(value)
    if not _has_maker_in_module(kind, base) or not _can_take(kind, len(arguments)):
        return False
    defaults = _defaults_of_maker(kind)
    held, tables = _holdings_of(kind)
    if base is object and (not defaults or id(value) in held):
        return True
    given = arguments or defaults
    with contextlib.suppress(Exception):  # an argument may have no hash
        keys = kind, kind.__name__, *given[:1], given, (kind, *given)
        return any(table.get(key) is value for table in tables for key in keys)
    return False


@functools.cache
def _holdings_of(kind: Any) -> tuple[set[int], list[Any]]:
    """Gives the ids of what a class and its module hold, and their tables."""
    held = [found for base in kind.__mro__[:-1] for found in vars(base).values()]
    module = sys.modules.get(kind.__module__) if kind.__module__ != "__main__" else None
    around = [*held, *getattr(module, "__dict__", {}).values()]
    tables = [found for found in around if isinstance(found, dict | WeakValueDictionary)]
    return set(map(id, around)), tables + _tables_of_cache(kind.__new__)


def _tables_of_cache(function: Any) -> list[Any]:
    """Gives the results of a ``functools.cache`` by their arguments."""
    parts = gc.get_referents(function) if hasattr(function, "cache_info") else []
    # A cache with a bound refers to each key, and then to its result.
    bounded = {key: result for key, result in pairwise(parts) if type(key) is tuple}
    return [bounded, *(part for part in parts if type(part) is dict)]


@functools.cache
def _has_maker_in_module(kind: Any, base: Any) -> bool:
    below = kind.__mro__[: kind.__mro__.index(base)]
    return any("__new__" in vars(found) and found.__module__ != "__main__" for found in below)


@functools.cache
def _can_take(kind: Any, count: int) -> bool:
    try:
        read_signature(kind.__new__).bind(kind, *range(count))
    except (TypeError, ValueError):
        return False
    return True


@functools.cache
def _defaults_of_maker(kind: Any) -> tuple[Any, ...]:
    """Gives one item for each parameter of ``__new__`` after the class."""
    return tuple(p.default for p in read_signature(kind.__new__).parameters.values())[1:]
