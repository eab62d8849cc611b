"""The facts about an import's seeds: which were given, and which the system has filled in."""

from __future__ import annotations

import os
import random
import sys
import time
from types import CodeType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable
    from types import FrameType

    from snakepit._fork.patches import Patches

_MAX_NOTED: Final = 1 << 18
_MAX_BYTES: Final = 64
_NUMPY_BYTES: Final = 16

Stack = tuple[tuple[str, CodeType, int], ...]
"""Each frame's module, code and offset, from the innermost frame."""


class Seed(NamedTuple):
    """What a generator was seeded with, and where."""

    value: Any = None
    stack: Stack = ()


class Seeds:
    """Notes seeds during an import, and judges none: the adapter's edition isn't known yet."""

    def __init__(self, patches: Patches) -> None:
        self.began = int(time.time())
        self.filled_in: set[int] = set()
        """The numbers that numpy and torch may have taken from the system for a missing seed."""
        # Only edition 1 reads the following. The dicts keep the order of events.
        self.drawn: dict[bytes | int, None] = {}
        """All that the import has got from the system's generator."""
        self.legacy: dict[tuple[int, str], None] = {}
        """The seeds of each RandomState, with the file that has given them."""
        self.given: list[Seed] = []
        """The numbers and texts that were seeds, also of generators that have gone."""
        self._stacks: dict[tuple[int, ...], Stack] = {}
        patches.observe(os, "urandom", self._note_bytes)
        # secrets and numpy have bound methods of SystemRandom, which read this name.
        patches.observe(random, "_urandom", self._note_secret)

    def note_given(self, value: object) -> Seed:
        """Notes a seed that is being set."""
        if type(value) not in (int, str):
            return Seed(value)
        seed = Seed(value, self._current_stack())
        if len(self.given) < _MAX_NOTED:
            self.given.append(seed)
        return seed

    def note_legacy(self, seed: int, file: str) -> None:
        """Notes the seed of a RandomState, which numpy doesn't keep."""
        if len(self.legacy) < _MAX_NOTED:
            self.legacy[seed, file] = None

    def note_filled_in(self, seed: int) -> None:
        """Notes a seed that a library has taken from the system in native code."""
        self.filled_in.add(seed)
        self.drawn[seed] = None

    def is_missing(self, seed: object) -> bool:
        """Reports whether a generator with this seed was given none."""
        return seed is None or (type(seed) is int and seed in self.filled_in)

    def _current_stack(self) -> Stack:
        """Gives the same object for the same stack, since a loop may set many seeds."""
        frames: list[FrameType] = []
        key: list[int] = []  # the hash of a code object would read all of its constants
        frame = sys._getframe().f_back  # noqa: SLF001  documented
        while frame is not None:
            frames.append(frame)
            key += id(frame.f_code), frame.f_lasti
            frame = frame.f_back
        stack = self._stacks.get(tuple(key))
        if stack is None:
            stack = tuple((str(f.f_globals.get("__name__")), f.f_code, f.f_lasti) for f in frames)
            self._stacks[tuple(key)] = stack
        return stack

    def _note_secret(self, drawn: bytes, *_: object) -> None:
        self._note_bytes(drawn)
        if len(drawn) == _NUMPY_BYTES:  # numpy calls secrets.randbits(128)
            self.filled_in.add(int.from_bytes(drawn))

    def _note_bytes(self, drawn: bytes, *_: object) -> None:
        if 0 < len(drawn) <= _MAX_BYTES and len(self.drawn) < _MAX_NOTED:
            self.drawn[drawn] = None


class GivenSeedsHold:
    """Edition 2's rule: a generator that was given a seed keeps its state, and no other does."""

    def __init__(self, seeds: Seeds) -> None:
        self._seeds = seeds

    def needs_renewal(self, seed: Seed, name: str, *, is_global: bool = False) -> bool:  # noqa: ARG002
        """Decides whether each worker seeds a generator anew."""
        return self.varies(seed.value)

    def varies(self, value: object) -> bool:
        """Reports whether a seed is missing."""
        return self._seeds.is_missing(value)

    def of_numpy(self) -> Iterable[int]:
        """Gives the numbers that numpy may have taken for a missing seed."""
        return self._seeds.filled_in

    def legacy_needs_renewal(self, bits: object) -> bool:  # noqa: ARG002
        """Decides for a RandomState that was given a seed."""
        return False
