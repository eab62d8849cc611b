"""What the functions in a compiled hint know of the one argument that is being checked."""

from __future__ import annotations

import contextvars
import functools
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.node import Misfit
from snakepit._values.quoted import Quoted, quoted_in, unquoted

if TYPE_CHECKING:
    from snakepit._tools.hints.node import Leaf, Spent


class Sending:
    """One argument, chunk or result that a peer has sent."""

    def __init__(self, payload: bytes | memoryview) -> None:
        self._payload = payload
        self.spent: Spent = {}
        self.chosen: dict[tuple[int, int], tuple[object, Any]] = {}
        """What each union has made of each value, or its Misfit. The value keeps its id alive."""

    @functools.cached_property
    def quoted(self) -> Quoted:
        """The texts of the payload that stand for numbers."""
        return quoted_in(self._payload)

    def convert(self, node: Leaf, value: Any) -> Any:
        """Converts a value. If the hint refuses a quoted number's text, it gets the number."""
        try:
            return node.convert(value, self.spent)
        except Misfit:
            if not self.quoted:
                raise
        return node.convert(unquoted(value, self.quoted), self.spent)


current: Final = contextvars.ContextVar[Sending]("snakepit.sending")


def convert(node: Leaf, value: Any) -> Any:
    """Converts a part of the current argument."""
    return current.get().convert(node, value)
