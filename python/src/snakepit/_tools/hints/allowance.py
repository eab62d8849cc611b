"""Bounds what the small descriptions in one argument may unfold to, such as a list of PNG files."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from snakepit._tools.hints.node import Misfit

if TYPE_CHECKING:
    from snakepit._tools.hints.node import Tried


class Allowance:
    """Counts one unit, such as pixels. The count is in Tried, which lasts for one argument."""

    def __init__(self, unit: str, advice: str) -> None:
        self._unit = unit
        self._advice = advice

    def spend(self, amount: int, most: float, tried: Tried) -> None:
        """Adds to the argument's count, before the memory is taken.

        Raises:
            Misfit: the count would exceed most.
        """
        key = id(self), 0
        spent: Any = tried[key][0] if key in tried else 0
        refusal = Misfit(f"the argument needs more than {most} {self._unit}; {self._advice}")
        if spent + amount > most:
            raise refusal
        tried[key] = spent + amount, refusal
