"""Puts numbers and bools in the place of their texts, where a hint doesn't take the text."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from snakepit._hints.node import Misfit, Node

if TYPE_CHECKING:
    from snakepit._values import Quoted


class Unquoting:
    """One pass over one value. It changes nothing in place."""

    def __init__(self) -> None:
        # By node and place in the value. Without it the time for nested unions would double with
        # each level.
        self._done: dict[tuple[int, int], Any] = {}

    def of(self, node: Node, value: Any, quoted: Quoted) -> Any:
        """Gives the value that is to be checked against a node."""
        if not isinstance(quoted, dict):
            return value if _fits(node, value) else quoted
        known = (id(node), id(quoted))
        if known not in self._done:
            self._done[known] = self._container(node, value, quoted)
        return self._done[known]

    def _container(self, node: Node, value: Any, quoted: dict[Any, Quoted]) -> Any:
        if _fits(node, value):
            return value
        candidates = [self.of(option, value, quoted) for option in node.alternatives()]
        if candidates:
            return next((c for c in candidates if _fits(node, c)), candidates[0])
        parts = {}
        for key, inner in quoted.items():
            part = node.part_at(key)
            if part is not None:
                parts[key] = self.of(part, value[key], inner)
            elif not tuple(node.parts()):  # an array, for example
                parts[key] = _all_numbers(value[key], inner)
        return _replaced(value, parts)


def _fits(node: Node, value: Any) -> bool:
    try:
        node.convert(value, {})
    except (Misfit, UnicodeEncodeError):
        return False
    return True


def _all_numbers(value: Any, quoted: Quoted) -> Any:
    if not isinstance(quoted, dict):
        return quoted
    return _replaced(value, {key: _all_numbers(value[key], q) for key, q in quoted.items()})


def _replaced(container: Any, parts: dict[Any, Any]) -> Any:
    if isinstance(container, dict):
        return container | parts
    return type(container)(parts.get(i, item) for i, item in enumerate(container))
