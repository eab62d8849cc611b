"""Tells the seeds that an import has given from those that the system has filled in."""

from __future__ import annotations

import random
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from snakepit._process.patches.temporary import Patches

_NUMPY_BYTES: Final = 16


class Seeds:
    """Watches an import for the seeds that libraries take from the system."""

    def __init__(self, patches: Patches) -> None:
        self.filled_in: set[int] = set()
        """The numbers that numpy and torch may have taken from the system for a missing seed."""
        # secrets and numpy have bound methods of SystemRandom, which read this name.
        patches.observe(random, "_urandom", self._note_secret)

    def is_missing(self, seed: object) -> bool:
        """Reports whether a generator with this seed was given none."""
        return seed is None or (type(seed) is int and seed in self.filled_in)

    def _note_secret(self, drawn: bytes, *_: object) -> None:
        if len(drawn) == _NUMPY_BYTES:  # numpy calls secrets.randbits(128)
            self.filled_in.add(int.from_bytes(drawn))
