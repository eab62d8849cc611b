"""numpy's integers in a row. pydantic reads them as floats, which rounds those above 2⁵³."""

from __future__ import annotations

import contextlib
import copy
import dataclasses
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.intarrays import unrounded
from snakepit._tools.results.held import FORMS
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable

_MAX_DEPTH: Final = 64  # each level takes several of Python's frames
_SCALARS: Final = frozenset({type(None), bool, int, float, str, *FORMS})


def validated(validate: Callable[[Any], Any], row: Any) -> Any:
    """Validates a row with exact integers, unless its class asks for numpy's own."""
    changed = exact(row)
    if changed is not row:
        with contextlib.suppress(Exception):  # the author's validators raise anything
            return validate(changed)
    return validate(row)


def exact(row: Any) -> Any:
    """Gives the row itself, or a copy that has Python's int for each such integer."""
    np = imported("numpy")
    return row if np is None else _Walk(np).exact(row, 0)


class _Walk:
    def __init__(self, np: Any) -> None:
        self._np = np
        self._done: dict[int, Any] = {}  # by id; a row may contain itself

    def exact(self, value: Any, depth: int) -> Any:
        if type(value) in _SCALARS or depth > _MAX_DEPTH:
            return value
        if isinstance(value, self._np.generic | self._np.ndarray):
            return unrounded(value)
        if id(value) not in self._done:
            self._done[id(value)] = value
            self._done[id(value)] = self._container(value, depth + 1)
        return self._done[id(value)]

    def _container(self, value: Any, depth: int) -> Any:
        kind = type(value)
        if isinstance(value, dict):
            keys = self._changed(dict.keys(value), depth)
            items = self._changed(dict.values(value), depth)
            if keys is None and items is None:
                return value
            return dict(zip(keys or dict.keys(value), items or dict.values(value), strict=True))
        is_named = isinstance(value, tuple) and hasattr(kind, "_make")
        if is_named or kind in (list, tuple, set, frozenset):
            items = self._changed(value, depth)
            return value if items is None else getattr(kind, "_make", kind)(items)
        return self._object(value, depth)

    def _object(self, value: Any, depth: int) -> Any:
        held = _attributes(value)
        items = self._changed(held.values(), depth)
        if items is None or isinstance(value, type):
            return value
        made = copy.copy(value)
        for name, item in zip(held, items, strict=True):
            if name in getattr(made, "__dict__", ()):
                vars(made)[name] = item
            else:
                object.__setattr__(made, name, item)
        return made

    def _changed(self, items: Any, depth: int) -> list[Any] | None:
        """Gives the exact items; None if they are all exact already."""
        if _SCALARS.issuperset(map(type, items)):
            return None
        made = [self.exact(item, depth) for item in items]
        return None if all(a is b for a, b in zip(made, items, strict=True)) else made


def _attributes(value: Any) -> dict[str, Any]:
    """Gives all attributes only of a plain record: those of an ORM's row lead to further rows."""
    held: dict[str, Any] = getattr(value, "__dict__", {})
    if dataclasses.is_dataclass(type(value)):
        return held or {f.name: getattr(value, f.name, None) for f in dataclasses.fields(value)}
    if type(value) is SimpleNamespace:
        return held
    return {name: item for name, item in held.items() if type(item).__module__ == "numpy"}
