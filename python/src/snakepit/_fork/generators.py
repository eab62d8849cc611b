"""Gives a forked worker's random generators the states that an executed worker's would have.

A generator with a constant seed keeps its state. Any other is seeded anew in each worker.
"""

from __future__ import annotations

import _random
import functools
import gc
import random
import sys
from typing import TYPE_CHECKING, Any, Final

from snakepit._fork.entropy import Entropy

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from snakepit._fork.patches import Patches

# torch.Generator.seed can't be observed. It takes 64 bits, which few constants have.
_LARGE_SEED: Final = 1 << 48


class Generators:
    """Watches how an import seeds the generators of random, numpy and torch."""

    def __init__(self, patches: Patches) -> None:
        entropy = Entropy(patches)
        self._libraries = (
            _OfPython(patches, entropy),
            _OfNumpy(patches, entropy),
            _OfTorch(patches, entropy),
        )

    def steps(self) -> list[Callable[[], object]]:
        """Gives what each worker has to run. Call it after the import."""
        by_class: dict[int, list[Any]] = {}  # a class may have no hash
        for thing in gc.get_objects():
            by_class.setdefault(id(type(thing)), []).append(thing)

        def instances(kind: type) -> list[Any]:
            groups = (things for things in by_class.values() if issubclass(type(things[0]), kind))
            return [thing for things in groups for thing in things]

        return [step for library in self._libraries for step in library.steps(instances)]


class _OfPython:
    def __init__(self, patches: Patches, entropy: Entropy) -> None:
        self._entropy = entropy
        self._global: random.Random = vars(random)["_inst"]
        self._is_seeded: dict[int, bool] = {}  # by id; each new generator overwrites its entry
        self._unseeded_states: set[int] = set()
        observers: dict[str, Callable[..., None]] = {
            "seed": self._on_seed,
            "getstate": self._on_getstate,
            "setstate": self._on_setstate,
        }
        for name, observer in observers.items():
            patches.observe(random.Random, name, observer)
            setattr(random, name, getattr(self._global, name))
        patches.observe(random.Random, "randrange", self._on_draw)

    def steps(self, instances: Callable[[type], list[Any]]) -> Iterator[Callable[[], object]]:
        for generator in instances(random.Random):
            if not self._is_seeded.get(id(generator)):
                generator.gauss_next = None
                yield functools.partial(_random.Random.seed, generator)
            elif generator is self._global:  # Python seeds it anew after each fork
                yield functools.partial(generator.setstate, generator.getstate())

    def _on_seed(self, _: None, generator: object, seed: object = None, *__: object) -> None:
        self._is_seeded[id(generator)] = not self._entropy.varies(seed)

    def _on_getstate(self, state: object, generator: object) -> None:
        if not self._is_seeded.get(id(generator)):
            self._unseeded_states.add(hash(state))

    def _on_setstate(self, _: None, generator: object, state: Any) -> None:
        self._is_seeded[id(generator)] = hash(tuple(state)) not in self._unseeded_states

    def _on_draw(self, number: int, generator: object, *_: object) -> None:
        if not self._is_seeded.get(id(generator)):  # it may become another generator's seed
            self._entropy.note(number)


class _OfNumpy:
    def __init__(self, patches: Patches, entropy: Entropy) -> None:
        self._patches, self._entropy = patches, entropy
        self._is_global_seeded = False
        self._unseeded_states: set[int] = set()
        patches.after_import("numpy.random", self._watch)

    def steps(self, instances: Callable[[type], list[Any]]) -> Iterator[Callable[[], object]]:
        module: Any = sys.modules.get("numpy.random")
        if module is None:
            return
        for sequence in instances(module.SeedSequence):
            if self._entropy.varies(sequence.entropy):
                yield functools.partial(_renew_sequence, sequence)
        of_global = module.mtrand._rand._bit_generator  # noqa: SLF001  there is no public way
        for bits in instances(module.BitGenerator):
            if bits is not of_global and self._is_unseeded(bits):
                yield functools.partial(_renew_bits, bits)
        if not self._is_global_seeded:
            yield module.seed

    def _is_unseeded(self, bits: Any) -> bool:
        sequence = bits._seed_seq  # noqa: SLF001  seed_seq needs numpy 1.25
        if not hasattr(sequence, "entropy"):  # a RandomState's key begins with its seed
            return self._entropy.varies(int(bits.state["state"].get("key", [0])[0]))
        if not self._entropy.varies(sequence.entropy):
            return False
        return bool(_stream_of(bits) == _stream_of(type(bits)(sequence)))  # else its state was set

    def _watch(self, module: Any) -> None:
        self._patches.observe_lastingly(module, "seed", self._on_seed)
        self._patches.observe_lastingly(module, "get_state", self._on_get_state)
        self._patches.observe_lastingly(module, "set_state", self._on_set_state)

    def _on_seed(self, _: None, seed: object = None) -> None:
        self._is_global_seeded = not self._entropy.varies(seed)

    def _on_get_state(self, state: object, *_: object) -> None:
        if not self._is_global_seeded:
            self._unseeded_states.add(hash(repr(state)))

    def _on_set_state(self, _: None, state: object) -> None:
        self._is_global_seeded = hash(repr(state)) not in self._unseeded_states


def _stream_of(bits: Any) -> object:
    """Gives the part of a state that drawing leaves unchanged; None for a class without one."""
    state = bits.state["state"]
    return state["key"].tolist() if "counter" in state else state.get("inc")


def _renew_sequence(sequence: Any) -> None:
    type(sequence).__init__(sequence, **sequence.state | {"entropy": None})


def _renew_bits(bits: Any) -> None:
    bits.state = type(bits)().state


class _OfTorch:
    def __init__(self, patches: Patches, entropy: Entropy) -> None:
        self._patches, self._entropy = patches, entropy
        self._constants: set[int] = set()
        patches.after_import("torch", self._watch)

    def steps(self, instances: Callable[[type], list[Any]]) -> Iterator[Callable[[], object]]:
        torch: Any = sys.modules.get("torch")
        if not hasattr(torch, "default_generator"):
            return
        for generator in {torch.default_generator, *_untracked(torch.Generator, instances(object))}:
            seed = generator.initial_seed()
            if self._entropy.varies(seed) or (seed >= _LARGE_SEED and seed not in self._constants):
                yield torch.seed if generator is torch.default_generator else generator.seed

    def _watch(self, module: Any) -> None:
        self._entropy.note(module.initial_seed())
        self._patches.observe_lastingly(
            module, "manual_seed", lambda made, *_: self._constants.add(made.initial_seed())
        )


def _untracked(kind: type, holders: list[Any]) -> Iterator[Any]:
    """Finds the instances of a class that the garbage collector doesn't list."""
    while holders:
        holder = holders.pop()
        for part in gc.get_referents(holder):
            if type(part) is kind:
                yield part
            elif (type(part) is dict or type(part) is tuple) and not gc.is_tracked(part):
                holders.append(part)
