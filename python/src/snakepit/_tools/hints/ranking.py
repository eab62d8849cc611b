"""Which option of a union a map is meant for: the class of whose fields it fills the most."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from snakepit._tools.hints.node import reachable

if TYPE_CHECKING:
    from snakepit._tools.hints.node import Node


def rivals_among(options: list[Node]) -> list[Node]:
    """Gives the options that may drop keys, if there are several."""
    rivals = [o for o in options if any(node.drops_keys for node in reachable(o))]
    return rivals if len(rivals) > 1 else []


def ranked(options: list[Node], rivals: list[Node], value: Any) -> list[Node]:
    """Sorts the rivals by the fields that a value fills. Ties and other options stay in place."""
    counter = _Counter()
    try:
        best = iter(sorted(rivals, key=lambda rival: -counter.filled(rival, value)))
    except RecursionError:  # converting the value takes fewer frames, and may still succeed
        return options
    return [next(best) if option in rivals else option for option in options]


class _Counter:
    def __init__(self) -> None:
        # By node and value. Without this the time for nested unions would double with each level.
        self._counts: dict[tuple[int, int], int] = {}

    def filled(self, node: Node, value: Any) -> int:
        """Counts the keys, at any depth, for which a hint declares a field."""
        if not isinstance(value, dict | list | tuple):
            return 0
        known = id(node), id(value)
        if known not in self._counts:
            self._counts[known] = 0  # an alias may be one of its own options
            self._counts[known] = self._count(node, value)
        return self._counts[known]

    def _count(self, node: Node, value: Any) -> int:
        inner = list(node.alternatives())
        if inner:
            return max(self.filled(option, value) for option in inner)
        is_map = isinstance(value, dict)
        count = 0
        for key, item in value.items() if is_map else enumerate(value):
            if is_map and node.drops_keys and node.reads_key(key):
                count += 1
            part = node.part_at(key)
            if part is not None:
                count += self.filled(part, item)
        return count
