"""Finds the seed of a RandomState, which numpy doesn't keep."""

from __future__ import annotations

import functools
import itertools
import sys
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.ownmodules import is_installed

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_KEY_LENGTH: Final = 624  # a twister replaces its key after this many draws
_MAX_KEYS: Final = 2000
_MAX_SEEDS: Final = 16
_UNKNOWN: Final = 0  # a seed that can't be found counts as a constant


class Twisters:
    """Repeats the draws of the adapter's own seeds and of the varying ones."""

    def __init__(
        self,
        given: Iterable[tuple[int, str]],
        varies: Callable[[int], bool],
        is_constant: Callable[[int], bool],
    ) -> None:
        """Takes each seed of a RandomState with the file that has given it."""
        self._is_constant = is_constant
        self._seeds: set[int] = set()
        is_library = functools.cache(is_installed)
        for seed, file in given:
            # A library may use many seeds, as a forest does for its trees.
            is_wanted = not is_library(file) or varies(seed)
            if is_wanted and len(self._seeds) < _MAX_SEEDS and 0 <= seed < 2**32:
                self._seeds.add(seed)

    def seed_of(self, bits: Any) -> int:
        """Gives the seed from which a bit generator's state follows."""
        key = bits.state["state"].get("key")
        if key is None or len(key) != _KEY_LENGTH:
            return _UNKNOWN
        first = int(key[0])  # the seed, until the first draw
        if _mark_of(sys.modules["numpy.random"].RandomState(first)) == key[1:3].tobytes():
            return first
        return self._by_mark.get(key[1:3].tobytes(), _UNKNOWN)

    @functools.cached_property
    def _by_mark(self) -> dict[bytes, int]:
        found = {}
        for seed in itertools.filterfalse(self._is_constant, self._seeds):
            twin = sys.modules["numpy.random"].RandomState(seed)
            for _ in range(_MAX_KEYS):
                twin.random_sample(_KEY_LENGTH // 2)  # a float takes two draws
                found[_mark_of(twin)] = seed
        return found


def _mark_of(generator: Any) -> bytes:
    return bytes(generator.get_state()[1][1:3])
