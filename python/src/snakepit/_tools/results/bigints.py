"""numpy's integers in a row. pydantic reads them as floats, which rounds those above 2⁵³."""

from __future__ import annotations

import contextlib
import copy
import functools
import sys
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

from snakepit._tools.hints.intarrays import unrounded
from snakepit._tools.hints.models import paths_of
from snakepit._tools.results import aliasreads
from snakepit._tools.results.iterators import SCALARS, options_of
from snakepit._tools.results.rowkeys import hints_by_key
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, validates_whole_input
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable

_LISTS: Final = (list, tuple, set, frozenset)
_EXACT: Final = 2**53
_RESTORED_LEVELS: Final = 4  # an instance may contain itself


def validated(validate: Callable[[Any], Any], hint: Any, row: Any) -> Any:
    """Validates a row with exact integers, unless a validator needs numpy's own."""
    changed = exact(row, hint)
    if changed is not row:
        with contextlib.suppress(AttributeError):  # as of v.item()
            return validate(changed)
    return validate(row)


def restore(made: Any, row: Any, path: tuple[Any, ...] = ()) -> None:
    """Corrects the integers that pydantic has read from properties and proxies."""
    parts: Any = made if type(made) is list else getattr(made, "__dict__", {})
    for key, item in enumerate(parts) if type(made) is list else parts.items():
        if type(item) is int and abs(item) >= _EXACT:
            given = aliasreads.at(row, [*path, key])
            if isinstance(given, sys.modules["numpy"].integer) and float(given) == item:
                parts[key] = int(given)
        elif type(item) in SCALARS or len(path) >= _RESTORED_LEVELS:
            continue
        elif type(item) is list or fields_of(type(item)):
            restore(item, row, (*path, key))


def exact(row: Any, hint: Any) -> Any:
    """Gives the row itself, or a copy with Python's integers where the hint declares them."""
    if imported("numpy") is not None:
        with contextlib.suppress(Exception):  # the row contains itself, or can't be copied
            return _place_of(hint).exact(row)
    return row


def _place_of(*hints: Any) -> _Place:
    try:
        return _known_place(*hints)
    except TypeError:  # Annotated may have a dict, which has no hash
        return _known_place(_Unknown)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _known_place(*hints: Any) -> _Place:
    return _Place([option for hint in hints for option in options_of(hint)])


class _Unknown:
    """The hint of a part that may have integers in any dict or list inside it."""


def _reads_anywhere(hint: Any) -> bool:
    has_paths = any(len(path) > 1 for f in fields_of(hint).values() for path in paths_of(f))
    return hint is _Unknown or has_paths or validates_whole_input(hint) or hasattr(hint, "_make")


class _Place:
    """The hints that one part of a row may have."""

    def __init__(self, options: list[Any]) -> None:
        self._records = list(filter(None, map(hints_by_key, options)))
        self._keys = {key for record in self._records for key in record}
        self._inner = [part for option in options for part in get_args(option)]
        modules = [getattr(get_origin(o) or o, "__module__", "") for o in options]
        self._takes_ints = "numpy" not in modules and Any not in options
        if any(map(_reads_anywhere, options)):
            self._inner.append(_Unknown)

    def exact(self, value: Any) -> Any:
        kind = type(value)
        if kind.__module__ == "numpy":
            return unrounded(value) if self._takes_ints else value
        if isinstance(value, dict):
            return self._entries(value)
        if kind in _LISTS:
            items = self._items(value)
            return value if items is value else kind(items)
        return value if kind in SCALARS else self._object(value)

    def _items(self, items: Any) -> Any:
        if not self._inner or SCALARS.issuperset(map(type, items)):
            return items
        made = list(map(_place_of(*self._inner).exact, items))
        return items if all(a is b for a, b in zip(made, items, strict=True)) else made

    def _entries(self, value: dict[Any, Any]) -> Any:
        changed = self._changed(value)
        value = {**value, **changed} if changed else value
        keys = self._items(value)
        return value if keys is value else dict(zip(keys, value.values(), strict=True))

    def _object(self, value: Any) -> Any:
        """Reads only stored attributes, since a property may ask a database."""
        kind = type(value)
        slots = (*getattr(kind, "__slots__", ()), *(value._fields if _is_named(value) else ()))
        stored = {name: getattr(value, name, None) for name in self._keys.intersection(slots)}
        changed = self._changed(stored | getattr(value, "__dict__", {})) if self._keys else {}
        if not changed:
            return value
        if _is_named(value):
            return value._replace(**changed)
        made = copy.copy(value)
        for name, item in changed.items():
            if name in stored:
                object.__setattr__(made, name, item)
            else:
                vars(made)[name] = item  # an ORM would note an assignment
        return made

    def _changed(self, entries: dict[Any, Any]) -> dict[Any, Any]:
        changed = {}
        for key, item in dict.items(entries):
            if type(item) in SCALARS or not (self._inner or key in self._keys):
                continue
            hints = [record[key] for record in self._records if key in record]
            made = _place_of(*hints, *self._inner).exact(item)
            if made is not item:
                changed[key] = made
        return changed


def _is_named(value: Any) -> bool:
    return isinstance(value, tuple) and hasattr(type(value), "_replace")
