"""Tells a seed that is the same in each process from one that isn't."""

from __future__ import annotations

import numbers
import os
import random
import time
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from snakepit._fork.patches import Patches

_MAX_DRAWN: Final = 1 << 18
_SMALLEST_DRAWN: Final = 1 << 16  # a smaller number may equal a constant seed by chance
_MAX_BYTES: Final = 64
_CLOCK_UNITS: Final = (1, 10**3, 10**6, 10**9)
_USUAL_SEEDS: Final = frozenset({*range(100), 123, 1234, 1337, 12345})


class Entropy:
    """Notes the random numbers that an import gets from the system."""

    def __init__(self, patches: Patches) -> None:
        self._drawn: set[int | bytes] = set()
        self._began = int(time.time())
        patches.observe(os, "urandom", self._note_bytes)
        # secrets and numpy have bound methods of SystemRandom, which read this name.
        patches.observe(random, "_urandom", self._note_bytes)

    def note(self, number: int, *_: object) -> None:
        """Notes a number that differs from process to process."""
        if number >= _SMALLEST_DRAWN and len(self._drawn) < _MAX_DRAWN:
            self._drawn.add(number)

    def varies(self, seed: Any) -> bool:
        """Reports whether a seed is missing, or is the system's, the clock's or the pid."""
        if isinstance(seed, list | tuple):
            return any(map(self.varies, seed))
        if isinstance(seed, bytes):
            return seed in self._drawn
        if not isinstance(seed, numbers.Real):
            return seed is None
        number: Any = seed
        pid, now = os.getpid(), time.time()
        is_time = any(self._began * unit <= number <= now * unit + pid for unit in _CLOCK_UNITS)
        return is_time or number in self._drawn or (number == pid and pid not in _USUAL_SEEDS)

    def _note_bytes(self, drawn: bytes, *_: object) -> None:
        if not drawn or len(drawn) > _MAX_BYTES or len(self._drawn) >= _MAX_DRAWN:
            return
        self._drawn.add(drawn)
        self.note(int.from_bytes(drawn, "little"))
        self.note(int.from_bytes(drawn, "big"))
        self.note(int.from_bytes(drawn, "big") >> 1)  # as for 31 or 63 bits
