"""Bounds what the small descriptions in one argument may unfold to, such as a list of PNG files."""

from __future__ import annotations

from typing import TYPE_CHECKING

from snakepit._tools.hints.node import Misfit

if TYPE_CHECKING:
    from snakepit._tools.hints.node import Spent


class Allowance:
    """Counts one unit, such as pixels. The count is in Spent, which lasts for one argument."""

    def __init__(self, unit: str, advice: str) -> None:
        self._unit = unit
        self._advice = advice

    def spend(self, amount: int, most: float, spent: Spent) -> None:
        """Adds to the argument's count, before the memory is taken.

        Raises:
            Misfit: the count would exceed most.
        """
        total = spent.get(self, 0) + amount
        if total > most:
            msg = f"the argument needs more than {most} {self._unit}; {self._advice}"
            raise Misfit(msg)
        spent[self] = total
