"""Which option of a union a map is meant for, as pydantic finds it.

It's the class of whose fields the map fills the most, and among those one that converts no value.
The hints and the value decide alone, so no validator runs for it.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from snakepit._tools.hints.node import reachable

if TYPE_CHECKING:
    from snakepit._tools.hints.node import Node

_CONTAINERS: Final = (dict, list, tuple)

_Fit: TypeAlias = tuple[int, bool]
"""For how many keys, at any depth, a hint declares a field; and whether it coerces nothing."""


def rivals_among(options: list[Node]) -> list[Node]:
    """Gives the options that may drop keys, if there are several."""
    rivals = [o for o in options if any(map(_has_fields, reachable(o)))]
    return rivals if len(rivals) > 1 else []


def ranked(options: list[Node], rivals: list[Node], value: Any) -> list[Node]:
    """Sorts the rivals by how well a value fits. Ties and other options stay in place."""
    fits = _Fits()
    try:
        best = iter(sorted(rivals, key=lambda rival: fits.of(rival, value), reverse=True))
    except RecursionError:  # converting the value takes fewer frames, and may still succeed
        return options
    return [next(best) if option in rivals else option for option in options]


class _Fits:
    def __init__(self) -> None:
        # By node and value. Without this the time for nested unions would double with each level.
        self._known: dict[tuple[int, int], _Fit] = {}

    def of(self, node: Node, value: Any) -> _Fit:
        """Says how well a value fits a hint."""
        if not isinstance(value, _CONTAINERS) and not node.alternatives():
            return 0, not node.coerces(value)
        known = id(node), id(value)
        if known not in self._known:
            self._known[known] = 0, False  # an alias may be one of its own options
            self._known[known] = self._measure(node, value)
        return self._known[known]

    def _measure(self, node: Node, value: Any) -> _Fit:
        inner = list(node.alternatives())
        if inner:
            count, is_exact = max(self.of(option, value) for option in inner)
            is_exact = is_exact and not node.coerces(value)
            return count, is_exact or node.reads_text or node.holds(value)
        count, is_exact = 0, not node.coerces(value)
        is_map = isinstance(value, dict)
        for key, item in value.items() if is_map else enumerate(value):
            if is_map and _has_fields(node) and node.reads_key(key):
                count += 1
            part = node.part_at(key)
            if part is not None:
                filled, is_part_exact = self.of(part, item)
                count += filled
                is_exact = is_exact and (is_part_exact or node.reads_text_at(key))
        if is_map and node.may_rename:
            # Its validator fills these from the other keys, or else the next option is tried.
            unread = [key for key in value if not node.reads_key(key)]
            alike = sum(node.reads_key(_in_snake_case(key)) for key in unread if type(key) is str)
            count += max(alike, min(node.missing_in(value), len(unread)))
        return count, is_exact


def _has_fields(node: Node) -> bool:
    return node.drops_keys or node.may_rename


def _in_snake_case(key: str) -> str:
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|[- ]", "_", key).lower()
