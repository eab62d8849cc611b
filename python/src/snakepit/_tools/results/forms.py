"""Numbers, keys and gaps that fit a hint by a conversion which loses nothing."""

from __future__ import annotations

import math
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final
from uuid import UUID

from snakepit._tools.hints.scalars import without_numpy

if TYPE_CHECKING:
    from collections.abc import Mapping

    from snakepit._tools.hints import Node

_MAX_DIGITS: Final = 4300  # the int of 1E+999999999 would take minutes
_MAX_KEY: Final = 1 << 64  # str refuses a huge int
_MAX_EXACT: Final = 1 << 53  # a float has each int up to this


def as_hinted_scalar(node: Node, value: Any) -> Any:
    """Converts a value that loses nothing by it, and would be sent as another type than node's."""
    kind = type(value)
    if kind is Decimal and node.hint in (int, float):
        return as_number(node, value)
    if node.hint is int and kind is not int:
        is_whole = isinstance(value, float) and value.is_integer()
        return int(value) if is_whole or kind.__name__ in ("bool", "bool_") else value
    if node.hint is Decimal and _is_integer(value):  # as sum gives for no items
        return Decimal(int(value))
    if node.hint is complex:
        is_exact = _is_integer(value) and abs(int(value)) <= _MAX_EXACT
        return complex(value) if is_exact or type(without_numpy(value)) is float else value
    if node.hint is bool:  # SQLite and MySQL have no other form for it
        return bool(value) if _is_integer(value) and value in (0, 1) else value
    return str(value) if node.hint is str and isinstance(value, UUID) else value


def as_hinted_key(node: Node, key: Any, among: Mapping[Any, Any]) -> Any:
    """Gives an integer for ``str`` the text that it has in JSON, unless that's another key."""
    if node.hint is not str or not _is_integer(key) or abs(int(key)) > _MAX_KEY:
        return key
    text = str(int(key))
    return key if text in among else text


def _is_integer(value: Any) -> bool:
    plain = without_numpy(value)
    return isinstance(plain, int) and type(plain) is not bool


def as_number(node: Node, value: Decimal) -> Any:
    """Gives the int or the float that a hint asks for in the place of a Decimal."""
    if value.is_snan():
        return value
    if node.hint is int and value.is_finite() and value == value.to_integral_value():
        return int(value) if value.adjusted() < _MAX_DIGITS else value
    return float(value) if node.hint is float else value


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


def _allowed(node: Node) -> list[Node]:
    return [part for option in node.alternatives() for part in _allowed(option)] or [node]
