"""Which option of a union a map is meant for: the class that has a field for most of its keys."""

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
    """Sorts the rivals by the keys of a value that each would drop. Other options stay in place."""
    counter = _Counter()
    try:
        best = iter(sorted(rivals, key=lambda rival: counter.dropped(rival, value)))
    except RecursionError:  # converting the value takes fewer frames, and may still succeed
        return options
    return [next(best) if option in rivals else option for option in options]


class _Counter:
    def __init__(self) -> None:
        # By node and value. Without this the time for nested unions would double with each level.
        self._counts: dict[tuple[int, int], int] = {}

    def dropped(self, node: Node, value: Any) -> int:
        """Counts the keys, at any depth, for which a hint has no field."""
        if not isinstance(value, dict | list | tuple):
            return 0
        known = id(node), id(value)
        if known not in self._counts:
            self._counts[known] = 0  # an alias may be one of its own options
            self._counts[known] = self._count(node, value)
        return self._counts[known]

    def _count(self, node: Node, value: Any) -> int:
        inner = [option for option in node.alternatives() if option.name != "null"]
        if inner:
            return min(self.dropped(option, value) for option in inner)
        is_map = isinstance(value, dict)
        count = 0
        for key, item in value.items() if is_map else enumerate(value):
            part = node.part_at(key)
            if part is not None:
                count += self.dropped(part, item)
            elif is_map and node.drops_keys and not node.reads_key(key):
                count += 1
        return count
