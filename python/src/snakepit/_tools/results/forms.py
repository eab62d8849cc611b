"""Gives a value the JSON form that its hint names, where it would travel in another.

A named tuple or a series in a list's place would be a map, and a Decimal in a number's place, as
SQL's SUM gives it, would be a text. Nothing is refused here, since such a hint declares no fields.
"""

from __future__ import annotations

from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.node import reachable
from snakepit._tools.hints.scalars import Scalar
from snakepit._tools.results.containers import is_series

if TYPE_CHECKING:
    from collections.abc import Iterable

    from snakepit._tools.hints import Node

_MAX_DIGITS: Final = 4300  # the int of 1E+999999999 would take minutes


class Forms:
    """Knows the parts of one hint in which there are lists or numbers."""

    def __init__(self, root: Node) -> None:
        nodes = list(reachable(root, through_validators=True))
        self.with_lists = {id(n) for n in nodes if _has(n, Sequence, FixedTuple)}
        """The nodes, by id, that are a list or have one at some depth."""
        self.holding = self.with_lists | {id(n) for n in nodes if _has_number(n)}
        """The same for a list or a number."""

    def as_hinted(self, node: Node, value: Any, depth: int = 8) -> Any:
        """Gives the value, or a copy of it with such lists and numbers."""
        if id(node) not in self.holding or not depth:  # a value may contain itself
            return value
        if type(value) is Decimal:
            return _as_number(node, value)
        options = [option for option in node.alternatives() if option.name != "null"]
        if len(options) > 1:
            kinds = Map if isinstance(value, dict) else Sequence | FixedTuple
            fitting: list[Node] = [option for option in options if isinstance(option, kinds)]
            is_plain = type(value) in (dict, list, tuple) and Any not in _allowed(node)
            options = fitting if is_plain and fitting else options
        if options:
            return self.as_hinted(options[0], value, depth - 1) if len(options) == 1 else value
        if isinstance(node, Map) and type(value) is dict:
            _, items = node.parts()
            if self._is_as_hinted(node, value.values()):
                return value
            return {key: self.as_hinted(items, item, depth - 1) for key, item in value.items()}
        if not isinstance(node, Sequence | FixedTuple):
            return value
        if isinstance(value, tuple) and type(value) is not tuple:
            value = tuple(value)
        elif type(value) is not list and is_series(value):
            value = value.to_list()
        if type(value) not in (list, tuple) or self._is_as_hinted(node, value):
            return value
        parts = ((node.part_at(i), item) for i, item in enumerate(value))
        return [v if part is None else self.as_hinted(part, v, depth - 1) for part, v in parts]

    def _is_as_hinted(self, container: Node, items: Iterable[Any]) -> bool:
        """Reports, without a loop in Python, that no item of a container needs another form."""
        parts = set(map(id, container.parts()))
        if parts.isdisjoint(self.holding):
            return True
        return parts.isdisjoint(self.with_lists) and has_no_decimal(items)


def has_no_decimal(items: Iterable[Any]) -> bool:
    """Reports whether no item is a Decimal, or a dict that may hold one."""
    return {Decimal, dict}.isdisjoint(map(type, items))


def _has(node: Node, *kinds: type) -> bool:
    return any(isinstance(part, kinds) for part in reachable(node, through_validators=True))


def _has_number(node: Node) -> bool:
    parts = reachable(node, through_validators=True)
    return any(isinstance(part, Scalar) and part.hint in (int, float) for part in parts)


def _as_number(node: Node, value: Decimal) -> Any:
    hints = _allowed(node)
    if Decimal in hints or str in hints or value.is_snan():
        return value
    if int in hints and value.is_finite() and value == value.to_integral_value():
        return int(value) if value.adjusted() < _MAX_DIGITS else value
    return float(value) if float in hints else value


def _allowed(node: Node) -> list[Any]:
    return [hint for option in node.alternatives() for hint in _allowed(option)] or [node.hint]
