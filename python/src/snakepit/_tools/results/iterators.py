"""Iterators that a row has for a model's lists. A second validation would find them empty."""

from __future__ import annotations

import collections
import functools
from collections.abc import Iterator
from types import UnionType
from typing import Any, Final, Union, get_args, get_origin

from snakepit._tools.hints import bare
from snakepit._tools.hints.models import paths_of
from snakepit._tools.results.traits import MAX_CLASSES

_LISTS: Final = (list, tuple, set, frozenset, collections.deque)


def drain(row: Any, kind: Any) -> None:
    """Puts a list in the place of each such iterator, in the row itself and in the rows inside."""
    left, seen = [(row, kind)] if _parts_of(kind) else [], set()
    while left:
        value, hint = left.pop()
        if (id(value), id(hint)) in seen:
            continue
        seen.add((id(value), id(hint)))
        is_container = isinstance(value, dict | list | tuple)
        holder: Any = value if is_container else getattr(value, "__dict__", None)
        for key, part in _places(holder, hint):
            for option in _options_of(part):
                wants_list = (get_origin(option) or option) in _LISTS
                if (
                    wants_list
                    and isinstance(holder[key], Iterator)
                    and not isinstance(holder, tuple)
                ):
                    holder[key] = list(holder[key])
                left.append((holder[key], option))


def _places(holder: Any, hint: Any) -> list[tuple[Any, Any]]:
    """Gives the keys of a map or a list under which there may be a list, each with its hint."""
    if not isinstance(holder, dict | list | tuple):
        return []
    if hasattr(hint, "__pydantic_fields__"):
        parts = _parts_of(hint) if isinstance(holder, dict) else []
        return [(key, part) for key, part in parts if key in holder]
    keys = holder if isinstance(holder, dict) else range(len(holder))
    inner = [part for part in map(bare, get_args(hint)) if _may_have_list(part)]
    # Most long lists are of models without lists.
    inner = [p for p in inner if not hasattr(p, "__pydantic_fields__") or _parts_of(p)]
    return [(key, part) for part in inner for key in keys]


@functools.lru_cache(maxsize=MAX_CLASSES)
def _parts_of(kind: Any) -> list[tuple[Any, Any]]:
    return [
        (key, field.annotation)
        for name, field in getattr(kind, "__pydantic_fields__", {}).items()
        if _may_have_list(field.annotation)
        for key in {name, *(path[0] for path in paths_of(field) if len(path) == 1)}
    ]


def _may_have_list(hint: Any) -> bool:
    is_list = (get_origin(hint) or hint) in _LISTS
    return (
        is_list or hasattr(hint, "__pydantic_fields__") or any(map(_may_have_list, get_args(hint)))
    )


def _options_of(hint: Any) -> list[Any]:
    hint = bare(hint)
    is_union = get_origin(hint) in (Union, UnionType)
    return [bare(option) for option in get_args(hint)] if is_union else [hint]
