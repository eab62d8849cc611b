"""Iterators that a row has for a model's lists. A second validation would find them empty."""

from __future__ import annotations

import collections
import functools
from collections.abc import Iterator
from types import UnionType
from typing import Any, Final, Union, get_args, get_origin

from snakepit._tools.hints import bare
from snakepit._tools.hints.coreschema import is_root_model
from snakepit._tools.results.held import FORMS
from snakepit._tools.results.rowkeys import hints_by_key
from snakepit._tools.results.traits import MAX_CLASSES

_LISTS: Final = (list, tuple, set, frozenset, collections.deque)
SCALARS: Final = frozenset({type(None), bool, int, float, str, *FORMS})
_MAX_DEPTH: Final = 255  # pydantic validates no deeper


def drain(row: Any, kind: Any) -> None:
    """Puts a list in the place of each such iterator, in the row itself and in the rows inside."""
    if _parts_of(kind) and not isinstance(row, Iterator | tuple) and not _is_plain_data(row):
        _drained(row, kind, {}, 0)


def _is_plain_data(row: Any) -> bool:
    """Reports whether a row has only dicts, lists, tuples and scalars. It reads no hints."""
    left, seen = [row], set()
    while left:
        value = left.pop()
        if type(value) not in (dict, list, tuple):
            return False
        if id(value) not in seen:
            seen.add(id(value))
            items = value.values() if type(value) is dict else value
            if not SCALARS.issuperset(map(type, items)):
                left += [item for item in items if type(item) not in SCALARS]
    return True


def _drained(value: Any, hint: Any, seen: dict[tuple[int, int], Any], depth: int) -> Any:
    """Changes a value in place, and gives it. For an iterator or a tuple it gives a new value."""
    for option in options_of(hint):
        if (get_origin(option) or option) in _LISTS and isinstance(value, Iterator):
            value = list(value)
        if (id(value), id(option)) in seen or depth > _MAX_DEPTH:
            continue
        seen[id(value), id(option)] = value  # so its id stays its own
        is_container = isinstance(value, dict | list | tuple)
        holder: Any = value if is_container else getattr(value, "__dict__", None)
        if isinstance(value, tuple):
            holder = list(value)
        for key, part in _places(holder, option):
            item = _drained(holder[key], part, seen, depth + 1)
            if item is not holder[key]:
                holder[key] = item
        if isinstance(value, tuple) and any(a is not b for a, b in zip(value, holder, strict=True)):
            value = tuple(holder)
    return value


def _places(holder: Any, hint: Any) -> list[tuple[Any, Any]]:
    """Gives the keys of a map or a list under which there may be a list, each with its hint."""
    if not isinstance(holder, dict | list):
        return []
    if hints_by_key(hint):
        parts = _parts_of(hint) if isinstance(holder, dict) else []
        return [(key, part) for key, part in parts if key in holder]
    keys = holder if isinstance(holder, dict) else range(len(holder))
    inner = [part for part in map(bare, get_args(hint)) if _may_have_list(part)]
    # Most long lists are of models without lists.
    inner = [part for part in inner if not hints_by_key(part) or _parts_of(part)]
    return [(key, part) for part in inner for key in keys]


@functools.lru_cache(maxsize=MAX_CLASSES)
def _parts_of(kind: Any) -> list[tuple[Any, Any]]:
    return [(key, hint) for key, hint in hints_by_key(kind).items() if _may_have_list(hint)]


def _may_have_list(hint: Any) -> bool:
    is_list = (get_origin(hint) or hint) in _LISTS
    return is_list or bool(hints_by_key(hint)) or any(map(_may_have_list, get_args(hint)))


def options_of(hint: Any, roots: tuple[Any, ...] = ()) -> list[Any]:
    """Opens unions and root models; roots are those that are open already."""
    hint = bare(hint)
    if is_root_model(hint) and hint not in roots:
        return options_of(hints_by_key(hint)["root"], (*roots, hint))
    if get_origin(hint) in (Union, UnionType):
        return [option for part in get_args(hint) for option in options_of(part, roots)]
    return [hint]
