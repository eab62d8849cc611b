"""Gives a value the JSON form that its hint names, where it would travel in another.

A named tuple, a row, a series or a data frame in a list's place would be a map. A Decimal in a
number's place, as SQL's SUM gives it, would be a text, and so would pandas' NaN for a gap.
Nothing is refused here, since such a hint declares no fields.
"""

from __future__ import annotations

import math
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.node import reachable
from snakepit._tools.results.containers import (
    is_column,
    is_query,
    is_row,
    is_series,
    rows_of,
)
from snakepit._values.codes import MAX_LISTED
from snakepit._values.contents import has_lists

if TYPE_CHECKING:
    from collections.abc import Collection

    from snakepit._tools.hints import Node

_MAX_DIGITS: Final = 4300  # the int of 1E+999999999 would take minutes


class Forms:
    """Knows the parts of one hint in which there are lists or numbers."""

    def __init__(self, root: Node) -> None:
        nodes = list(reachable(root, through_validators=True))
        self.with_lists = {id(n) for n in nodes if _has(n, Sequence, FixedTuple, Map)}
        """The nodes, by id, that are a list or a map, or have one at some depth."""
        self.holding = self.with_lists | {id(n) for n in nodes if _has_number_or_gap(n)}
        """The same for those, a number or an optional value."""
        maps = (n for n in nodes if isinstance(n, Map))
        self._plain_maps = {id(n) for n in maps if self.holding.isdisjoint(map(id, n.parts()))}

    def as_hinted(self, node: Node, value: Any, depth: int = 8) -> Any:
        """Gives the value, or a copy of it with such lists and numbers."""
        if id(node) not in self.holding or not depth:  # a value may contain itself
            return value
        if type(value) is Decimal:
            return as_number(node, value)
        if isinstance(value, float):
            return None if math.isnan(value) and takes_gap(node) else value
        options = _options_for(node, value)
        if options:
            return self.as_hinted(options[0], value, depth - 1) if len(options) == 1 else value
        if isinstance(node, Map):
            return self._entries(node, value, depth - 1)
        if isinstance(node, Sequence | FixedTuple):
            return self._items(node, value, depth - 1)
        return value

    def _entries(self, node: Map, value: Any, depth: int) -> Any:
        if type(value) is not dict and is_row(value) and not hasattr(value, "_asdict"):
            names = value.keys()  # of a sqlite3.Row, which has no encoding
            value = dict(value) if len(set(names)) == len(names) else value
        _, items = node.parts()
        if type(value) is not dict and has_lists(value) and _is_scalar(items):
            value = dict(value.items())  # one value of each key, as pydantic reads it
        if type(value) is not dict or self._is_as_hinted(node, value.values()):
            return value
        return {key: self.as_hinted(items, item, depth) for key, item in value.items()}

    def _items(self, node: Sequence | FixedTuple, value: Any, depth: int) -> Any:
        items = value if type(value) in (list, tuple) else _listed(node, value)
        if type(items) not in (list, tuple) or self._is_as_hinted(node, items):
            return items
        parts = ((node.part_at(i), item) for i, item in enumerate(items))
        return [v if part is None else self.as_hinted(part, v, depth) for part, v in parts]

    def _is_as_hinted(self, container: Node, items: Collection[Any]) -> bool:
        """Reports quickly that no item of a container needs another form."""
        parts = set(map(id, container.parts()))
        if parts.isdisjoint(self.holding):
            return True
        if parts <= self._plain_maps:
            return set(map(type, items)) <= {dict}
        return parts.isdisjoint(self.with_lists) and have_their_forms(items)


def _is_scalar(node: Node) -> bool:
    return all(option.name in ("null", "bool", "int", "float", "str") for option in _allowed(node))


def _listed(node: Sequence | FixedTuple, value: Any) -> Any:
    """Gives a value's items, or else the value, where a list would lose its labels."""
    if type(value).__name__ == "ndarray" and value.size > MAX_LISTED and value.dtype.kind in "biuf":
        return value.tolist()  # its JSON would be a map
    has_objects = type(value).__name__ == "ndarray" and value.dtype.kind == "O"
    if (has_objects or is_column(value)) and any(map(takes_gap, _inner_parts(node))):
        return value.tolist()  # its gaps would go as NaN
    if has_objects and Decimal in map(type, value.flat):
        return value.tolist()  # they would go as texts
    if not (isinstance(value, tuple) or is_row(value) or is_series(value) or is_query(value)):
        return rows_of(value) if isinstance(node.part_at(0), Map) else value
    if not is_series(value):
        return tuple(value)
    return value if isinstance(node.part_at(0), Map | Sequence | FixedTuple) else value.to_list()


def _inner_parts(node: Node) -> list[Node]:
    return [inner for part in node.parts() for inner in reachable(part)]


def _options_for(node: Node, value: Any) -> list[Node]:
    """Lists the options of a union that a value may be meant for, as far as its type tells."""
    options = [option for option in node.alternatives() if option.name != "null"]
    if len(options) < 2 or type(value) not in (dict, list, tuple):
        return options
    kinds = Map if type(value) is dict else Sequence | FixedTuple
    return [o for o in options if isinstance(o, kinds) or o.hint is Any] or options


def have_their_forms(items: Collection[Any]) -> bool:
    """Reports whether no item is a Decimal, a NaN, or a dict that may hold one."""
    kinds = set(map(type, items))
    if Decimal in kinds or dict in kinds:
        return False
    if not any(issubclass(kind, float) for kind in kinds):
        return True
    floats = items if len(kinds) == 1 else [item for item in items if isinstance(item, float)]
    return not any(map(math.isnan, floats))


def _has(node: Node, *kinds: type) -> bool:
    return any(isinstance(part, kinds) for part in reachable(node, through_validators=True))


def _has_number_or_gap(node: Node) -> bool:
    parts = reachable(node, through_validators=True)
    return any(part.name in ("null", "int", "float") for part in parts)


def takes_gap(node: Node) -> bool:
    """Reports whether a hint allows None and no NaN, which then stands for a gap as in pandas."""
    options = _allowed(node)
    return any(option.name == "null" for option in options) and not any(map(_takes_nan, options))


def _takes_nan(node: Node) -> bool:
    try:
        node.convert(math.nan, {})
    except Exception:  # noqa: BLE001  a model's validator raises anything
        return False
    return True


def as_number(node: Node, value: Decimal) -> Any:
    """Gives the int or the float that a hint asks for in the place of a Decimal."""
    hints = [option.hint for option in _allowed(node)]
    if Decimal in hints or str in hints or value.is_snan():
        return value
    if int in hints and value.is_finite() and value == value.to_integral_value():
        return int(value) if value.adjusted() < _MAX_DIGITS else value
    return float(value) if float in hints else value


def _allowed(node: Node) -> list[Node]:
    return [part for option in node.alternatives() for part in _allowed(option)] or [node]
