"""Knows which of the global random generators nobody has seeded, so that a copy draws anew.

The generators of random and numpy get a subclass, through which each way of seeding leads. Their
modules' functions stay as they are, since libraries keep them and numba knows them by identity.
The state of torch's generator contains its seed.
"""

from __future__ import annotations

import _random
import contextlib
import random
import sys
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Iterable

# As the rows of settings are named.
_RANDOM: Final = "random"
_NUMPY: Final = "numpy.random"
_TORCH: Final = "torch.random"

_watched: Final[dict[str, object]] = {}
"""The objects whose seeds count. For torch it's the seed that the system has given."""
_seeded: Final[set[str]] = set()


def watch_all() -> None:
    """Takes the generators of a new kernel for unseeded."""
    own = vars(random)["_inst"]
    with contextlib.suppress(TypeError):  # a preloaded module has replaced it
        own.__class__ = Random
        _watched[_RANDOM] = own
    watch("numpy.random")
    watch("torch")


def watch(module: str) -> None:
    """Takes the generator of a module that a kernel has just imported for unseeded."""
    if not _watched:
        return  # this is a forkserver
    with contextlib.suppress(Exception):  # it may be missing, or a session's own file of that name
        found = sys.modules[module]
        if module == "torch":
            _watched[_TORCH] = found.initial_seed()
        elif module == "numpy.random" and type(found.get_bit_generator()) is found.MT19937:
            _watched[_NUMPY] = _twister_of(found)
            found.set_bit_generator(_watched[_NUMPY])


def unseeded() -> list[str]:
    """Names the generators that have only the system's seed."""
    names = []
    for name in _watched.keys() - _seeded:
        with contextlib.suppress(Exception):  # a cell may have changed the module
            if _present(name) == _watched[name]:
                names.append(name)
    return sorted(names)


def forget(names: Iterable[str], *, renew: bool = False) -> None:
    """Takes generators whose state Snakepit has put back for unseeded, and may seed them anew."""
    for name in _watched.keys() & names:
        with contextlib.suppress(Exception):  # as above
            if renew and name == _TORCH:
                sys.modules["torch"].default_generator.seed()
            elif renew:
                sys.modules[name].seed()
            _watched[name] = _present(name)
            _seeded.discard(name)


def _present(name: str) -> object:
    if name == _TORCH:
        return sys.modules["torch"].initial_seed()
    return sys.modules[_NUMPY].get_bit_generator() if name == _NUMPY else vars(random)["_inst"]


def _note(name: str, generator: object, *, is_seeded: bool) -> None:
    if generator is not _watched.get(name):
        return
    if is_seeded:
        _seeded.add(name)
    else:
        _seeded.discard(name)


class _Noting(_random.Random):
    """Stands between random.Random and its base, so it also sees methods that are bound already."""

    __slots__ = ()

    @override
    def seed(self, n: object = None, /) -> None:
        super().seed(n)
        _note(_RANDOM, self, is_seeded=n is not None)

    @override
    def setstate(self, state: Any, /) -> None:
        super().setstate(state)
        _note(_RANDOM, self, is_seeded=True)


class Random(random.Random, _Noting):  # type: ignore[misc]  # its seed has a further parameter
    """The class of the generator behind the functions of random."""

    __slots__ = ()

    @override
    def __reduce__(self) -> Any:
        return random.Random, (), self.getstate()


def _twister_of(numpy_random: Any) -> Any:
    """Makes a bit generator for numpy's global RandomState, which sets each state through it."""
    base = numpy_random.MT19937

    class MT19937(base):  # type: ignore[misc,valid-type]  # a state has the name of its class
        def _legacy_seeding(self, seed: object) -> None:
            super()._legacy_seeding(seed)
            _note(_NUMPY, self, is_seeded=seed is not None)

        @property
        def state(self) -> Any:
            return base.state.__get__(self)

        @state.setter
        def state(self, value: Any) -> None:
            base.state.__set__(self, value)
            _note(_NUMPY, self, is_seeded=True)

        def __reduce__(self) -> Any:  # type: ignore[explicit-override]
            plain = base(0)
            plain.state = self.state
            return plain.__reduce__()

    return MT19937()
