"""Arrays for lists of integers. pydantic reads their items as floats, which rounds big ones."""

from __future__ import annotations

import itertools
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.containers import FixedTuple, Sequence
from snakepit._tools.hints.node import reachable
from snakepit._values.codes import MAX_DEPTH
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit._tools.hints.node import Node

_EXACT: Final = 2.0**53


class IntLists:
    """Knows the parts of one hint that are lists of integers, or lead to one."""

    def __init__(self, root: Node) -> None:
        self._root = root
        lists = {id(n) for n in _inside(root) if _is_int_list(n)}
        nodes = _inside(root) if lists else ()
        self._leading = {id(n) for n in nodes if not lists.isdisjoint(map(id, _inside(n)))}

    def exact(self, value: Any) -> Any:
        """Gives an argument in which the arrays at those places have Python's integers."""
        np = imported("numpy") if self._leading else None
        if np is None or not _has_array(value, np.ndarray):
            return value
        return self._exact([self._root], value, np.ndarray)

    def _exact(self, nodes: list[Node | None], value: Any, array: type) -> Any:
        kind = type(value)
        if kind not in (array, dict, list):
            return value
        items = value.values() if kind is dict else value
        if kind is not array and {array, dict, list}.isdisjoint(map(type, items)):
            return value
        options = _options([n for n in nodes if n is not None and id(n) in self._leading])
        if not options:
            return value
        if kind is array:
            return value if any(o.casts or o.holds(value) for o in options) else unrounded(value)
        entries = value.items() if kind is dict else enumerate(value)
        made = {k: self._exact([o.part_at(k) for o in options], v, array) for k, v in entries}
        return made if kind is dict else list(made.values())


def unrounded(value: Any) -> Any:
    """Gives an array or a scalar of numpy with Python's integers, if a float would round one."""
    if value.dtype.kind not in "iu" or value.dtype.itemsize < 8:
        return value
    if not value.ndim:
        return int(value) if abs(int(value)) > _EXACT else value
    has_big = ((value >= _EXACT) | (value <= -_EXACT)).any()
    return value.astype(object) if has_big else value


def _has_array(value: Any, array: type) -> bool:
    """Scans an argument level by level."""
    level = [value]
    for _ in range(MAX_DEPTH):
        kinds = set(map(type, level))
        if array in kinds or kinds.isdisjoint((dict, list)):
            return array in kinds
        holders = {id(v): v for v in level if type(v) in (dict, list)}.values()
        level = [*itertools.chain(*(v.values() if type(v) is dict else v for v in holders))]
    return False


def _is_int_list(node: Node) -> bool:
    is_list = isinstance(node, Sequence | FixedTuple)
    return is_list and any(option.hint is int for option in _options(list(node.parts())))


def _inside(node: Node) -> Iterator[Node]:
    return reachable(node, through_validators=True)


def _options(left: list[Node]) -> list[Node]:
    """Gives nodes and their alternatives, each once. It empties the given list."""
    found: dict[int, Node] = {}
    while left:
        node = left.pop()
        if id(node) not in found:
            found[id(node)] = node
            left += node.alternatives()
    return list(found.values())
