"""Makes a list of a named tuple or a series where the hint says a list or a tuple.

Either would travel as a map, which the schema doesn't allow. Nothing is refused here, since such a
hint declares no fields.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.node import reachable
from snakepit._tools.results.containers import is_series

if TYPE_CHECKING:
    from snakepit._tools.hints import Node


class Lists:
    """Knows the parts of one hint in which there are lists."""

    def __init__(self, root: Node) -> None:
        self.holding = {id(n) for n in reachable(root) if any(map(_is_list, reachable(n)))}
        """The nodes, by id, that are a list or have one at some depth."""

    def as_hinted(self, node: Node, value: Any, depth: int = 8) -> Any:
        """Gives the value, or a copy of it with such lists."""
        if id(node) not in self.holding or not depth:  # a value may contain itself
            return value
        options = [option for option in node.alternatives() if option.name != "null"]
        if options:
            return self.as_hinted(options[0], value, depth - 1) if len(options) == 1 else value
        if isinstance(node, Map) and type(value) is dict:
            _, items = node.parts()
            return {key: self.as_hinted(items, item, depth - 1) for key, item in value.items()}
        if not _is_list(node):
            return value
        if isinstance(value, tuple) and type(value) is not tuple:
            value = tuple(value)
        elif type(value) is not list and is_series(value):
            value = value.to_list()
        if type(value) not in (list, tuple) or self.holding.isdisjoint(map(id, node.parts())):
            return value
        parts = ((node.part_at(i), item) for i, item in enumerate(value))
        return [v if part is None else self.as_hinted(part, v, depth - 1) for part, v in parts]


def _is_list(node: Node) -> bool:
    return isinstance(node, Sequence | FixedTuple)
