"""Finds the seed of a RandomState, which numpy doesn't keep."""

from __future__ import annotations

import functools
import itertools
import operator
import sys
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.ownmodules import is_installed

if TYPE_CHECKING:
    from snakepit._fork.entropy import Entropy
    from snakepit._fork.patches import Patches

KEY_LENGTH: Final = 624  # a twister replaces its key after this many draws
_MAX_KEYS: Final = 2000
_MAX_SEEDS: Final = 16


class Twisters:
    """Notes the adapter's own seeds and the varying ones, and repeats their draws."""

    def __init__(self, entropy: Entropy, unknown: int) -> None:
        self._entropy = entropy
        self._unknown = unknown
        self._seeds: set[int] = set()

    def watch(self, module: Any, patches: Patches) -> None:
        """Observes operator.index, the only function of Python through which such a seed goes."""
        own = SimpleNamespace(**vars(operator))
        patches.observe(own, "index", self._note)
        patches.replace(module._mt19937, "operator", own)  # noqa: SLF001  there is no public way

    def seed_of(self, bits: Any) -> int:
        """Gives the seed from which a bit generator's state follows."""
        key = bits.state["state"].get("key")
        if key is None or len(key) != KEY_LENGTH:
            return self._unknown
        first = int(key[0])  # the seed, until the first draw
        if _mark_of(sys.modules["numpy.random"].RandomState(first)) == key[1:3].tobytes():
            return first
        return self._by_mark.get(key[1:3].tobytes(), self._unknown)

    def _note(self, seed: int, *_: object) -> None:
        caller = sys._getframe(2).f_code.co_filename  # noqa: SLF001  documented
        # A library may use many seeds, as a forest does for its trees.
        is_wanted = not is_installed(caller) or self._entropy.varies(seed)
        if is_wanted and len(self._seeds) < _MAX_SEEDS and 0 <= seed < 2**32:
            self._seeds.add(seed)

    @functools.cached_property
    def _by_mark(self) -> dict[bytes, int]:
        found = {}
        for seed in itertools.filterfalse(self._entropy.is_constant, self._seeds):
            twin = sys.modules["numpy.random"].RandomState(seed)
            for _ in range(_MAX_KEYS):
                twin.random_sample(KEY_LENGTH // 2)  # a float takes two draws
                found[_mark_of(twin)] = seed
        return found


def _mark_of(generator: Any) -> bytes:
    return bytes(generator.get_state()[1][1:3])
