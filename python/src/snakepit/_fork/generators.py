"""Gives a forked worker's random generators the states that an executed worker's would have.

A generator that was given a seed keeps its state. Any other is seeded anew in each worker, where
generators with equal states get equal seeds: they may shuffle features and labels in step.

A generator of another library than random, numpy and torch keeps its state. So does a RandomState
that has drawn numbers after a call of its ``seed`` without an argument. Two seeds can't be told
from a missing one: ``secrets.randbits(128)``, and one from 2**48 on for a ``torch.Generator``.
"""

from __future__ import annotations

import _random
import functools
import gc
import hashlib
import json
import logging
import os
import random
import sys
from typing import TYPE_CHECKING, Any, Final

from snakepit._fork.seeds import Seeds

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from snakepit._process.patches.temporary import Patches

# torch.Generator.seed can't be observed. It takes 64 bits, which few constants have.
_LARGE_SEED: Final = 1 << 48
_STORED: Final = 0  # stands for the seed of a state that was loaded, which is a constant too
_KEY_LENGTH: Final = 624  # the numbers in a twister's state


class Generators:
    """Watches how an import seeds the generators of random, numpy and torch."""

    def __init__(self, patches: Patches) -> None:
        seeds = Seeds(patches)
        self._libraries = (
            _OfPython(patches, seeds),
            _OfNumpy(patches, seeds),
            _OfTorch(patches, seeds),
        )

    def steps(self) -> list[Callable[[], object]]:
        """Gives what each worker has to run. Call it after the import."""
        by_class: dict[int, list[Any]] = {}  # a class may have no hash
        for thing in gc.get_objects():
            by_class.setdefault(id(type(thing)), []).append(thing)

        def instances(kind: type) -> list[Any]:
            groups = (things for things in by_class.values() if issubclass(type(things[0]), kind))
            return [thing for things in groups for thing in things]

        try:
            return [step for library in self._libraries for step in library.steps(instances)]
        finally:  # the lists are part of a cycle, which would be frozen and keep all objects alive
            by_class.clear()


def _key_of(state: object) -> str:
    text = json.dumps(state, default=lambda array: array.tolist())
    return hashlib.sha256(text.encode()).hexdigest()


@functools.cache
def _new_bytes(_old: str, size: int) -> bytes:
    """Gives the same random bytes for the same old state. Only a worker calls it."""
    return os.urandom(size)


def _new_seed(old: str) -> int:
    return int.from_bytes(_new_bytes(old, 16))


class _OfPython:
    def __init__(self, patches: Patches, seeds: Seeds) -> None:
        self._seeds = seeds
        self._global: random.Random = vars(random)["_inst"]
        self._given: dict[int, object] = {}  # by id; each new generator overwrites its entry
        self._seeds_of_states: dict[int, object] = {}  # by hash
        observers: dict[str, Callable[..., None]] = {
            "seed": self._on_seed,
            "getstate": self._on_getstate,
            "setstate": self._on_setstate,
        }
        for name, observer in observers.items():
            patches.observe(random.Random, name, observer)
            setattr(random, name, getattr(self._global, name))

    def steps(self, instances: Callable[[type], list[Any]]) -> Iterator[Callable[[], object]]:
        for generator in instances(random.Random):
            if self._seeds.is_missing(self._given.get(id(generator))):
                generator.gauss_next = None
                yield functools.partial(
                    _renew_python, generator, _key_of(_random.Random.getstate(generator))
                )
            elif generator is self._global:  # Python seeds it anew after each fork
                yield functools.partial(generator.setstate, generator.getstate())

    def _on_seed(self, _: None, generator: object, seed: object = None, *__: object) -> None:
        self._given[id(generator)] = seed

    def _on_getstate(self, state: object, generator: object) -> None:
        self._seeds_of_states[hash(state)] = self._given.get(id(generator))

    def _on_setstate(self, _: None, generator: object, state: Any) -> None:
        self._given[id(generator)] = self._seeds_of_states.get(hash(tuple(state)), _STORED)


def _renew_python(generator: random.Random, old: str) -> None:
    _random.Random.seed(generator, _new_seed(old))


class _OfNumpy:
    def __init__(self, patches: Patches, seeds: Seeds) -> None:
        self._patches, self._seeds = patches, seeds
        self._global_seed: object = None
        self._seeds_of_states: dict[int, object] = {}  # by hash
        patches.after_import("numpy.random", self._watch)

    def steps(self, instances: Callable[[type], list[Any]]) -> Iterator[Callable[[], object]]:
        module: Any = sys.modules.get("numpy.random")
        if module is None:
            return
        of_global = module.mtrand._rand._bit_generator  # noqa: SLF001  there is no public way
        # A legacy generator, as the global one, spawns no others from its sequence.
        for sequence in set(instances(module.SeedSequence)) - {of_global._seed_seq}:  # noqa: SLF001
            if self._seeds.is_missing(sequence.entropy):
                yield functools.partial(_renew_sequence, sequence)
        streams = functools.cache(functools.partial(_unseeded_streams, self._seeds))
        every = set(instances(module.BitGenerator)) - {of_global}
        unseeded = {bits for bits in every if _is_unseeded(self._seeds, bits, streams)}
        yield from (functools.partial(_renew_bits, bits, _key_of(bits.state)) for bits in unseeded)
        _report_scrambled(instances, unseeded)
        for legacy in instances(module.RandomState):
            if legacy._bit_generator in unseeded:  # noqa: SLF001  as above
                # It makes normal numbers in pairs, and keeps the second.
                legacy.set_state(legacy.get_state(legacy=False) | {"has_gauss": 0})
        if self._seeds.is_missing(self._global_seed):
            module.set_state(module.get_state(legacy=False) | {"has_gauss": 0})
            yield functools.partial(_renew_bits, of_global, _key_of(of_global.state))

    def _watch(self, module: Any) -> None:
        self._patches.observe_lastingly(module, "seed", self._on_seed)
        self._patches.observe_lastingly(module, "get_state", self._on_get_state)
        self._patches.observe_lastingly(module, "set_state", self._on_set_state)

    def _on_seed(self, _: None, seed: object = None) -> None:
        self._global_seed = seed

    def _on_get_state(self, state: object, *_: object) -> None:
        self._seeds_of_states[hash(repr(state))] = self._global_seed

    def _on_set_state(self, _: None, state: object) -> None:
        self._global_seed = self._seeds_of_states.get(hash(repr(state)), _STORED)


def _is_unseeded(seeds: Seeds, bits: Any, streams: Callable[[Any], set[object]]) -> bool:
    kind, sequence = type(bits), bits._seed_seq  # noqa: SLF001  seed_seq needs numpy 1.25
    if not hasattr(sequence, "entropy"):  # a RandomState forgets it at each seed()
        return _stream_of(bits) in streams(kind)
    if not seeds.is_missing(sequence.entropy):
        return False
    # Its state may have been set, as by jumped(). A twister's doesn't show that.
    is_own = "pos" in bits.state["state"] or _stream_of(bits) == _stream_of(kind(sequence))
    return is_own or _stream_of(bits) in streams(kind)


def _unseeded_streams(seeds: Seeds, kind: Any) -> set[object]:
    return {_stream_of(kind(number)) for number in seeds.filled_in}


def _report_scrambled(instances: Callable[[type], list[Any]], unseeded: set[Any]) -> None:
    """Logs scipy's sequences, which draw from their generator only when they are made."""
    qmc: Any = sys.modules.get("scipy.stats.qmc")
    for kind in (qmc.Sobol, qmc.Halton) if qmc else ():
        if any(getattr(made.rng, "bit_generator", None) in unseeded for made in instances(kind)):
            _log_scrambled(kind)


def _log_scrambled(kind: type) -> None:
    logging.getLogger("snakepit").error(
        "the import of the adapter made a %s without a seed, and forked workers draw the same "
        "points; make it in setup, which runs in each worker",
        kind.__name__,
    )


def _stream_of(bits: Any) -> object:
    """Gives a part of a state that follows from the seed. Drawing changes only a twister's."""
    state = bits.state["state"]
    return int(state["key"][1]) if "key" in state else state.get("inc")


def _renew_sequence(sequence: Any) -> None:
    type(sequence).__init__(
        sequence, **sequence.state | {"entropy": _new_seed(repr(sequence.entropy))}
    )


def _renew_bits(bits: Any, old: str) -> None:
    if type(bits).__name__ != "MT19937":
        bits.state = type(bits)(_new_seed(old)).state
        return
    # Any random key is a twister's state. numpy's seeding would cost each worker 200 pages.
    key = memoryview(_new_bytes(old, 4 * _KEY_LENGTH)).cast("I")
    bits.state = {"bit_generator": "MT19937", "state": {"key": key, "pos": _KEY_LENGTH}}


class _OfTorch:
    def __init__(self, patches: Patches, seeds: Seeds) -> None:
        self._patches, self._seeds = patches, seeds
        self._constants: set[int] = set()
        patches.after_import("torch", self._watch)

    def steps(self, instances: Callable[[type], list[Any]]) -> Iterator[Callable[[], object]]:
        torch: Any = sys.modules.get("torch")
        if not hasattr(torch, "default_generator"):
            return
        kind = torch.quasirandom.SobolEngine
        has_scrambled = any(made.scramble and made.seed is None for made in instances(kind))
        if has_scrambled and self._seeds.is_missing(torch.initial_seed()):
            _log_scrambled(kind)
        for generator in {torch.default_generator, *_untracked(torch.Generator, instances(object))}:
            seed = generator.initial_seed()
            if seed == torch.Generator().initial_seed():  # the same in each process
                continue
            is_drawn = seed >= _LARGE_SEED and seed not in self._constants
            if is_drawn or self._seeds.is_missing(seed):
                owner = torch if generator is torch.default_generator else generator
                yield functools.partial(_renew_torch, owner, _key_of(generator.get_state()))

    def _watch(self, module: Any) -> None:
        self._seeds.filled_in.add(module.initial_seed())
        self._patches.observe_lastingly(
            module, "manual_seed", lambda made, *_: self._constants.add(made.initial_seed())
        )


def _renew_torch(owner: Any, old: str) -> None:
    owner.manual_seed(_new_seed(old) % 2**63)


def _untracked(kind: type, holders: list[Any]) -> Iterator[Any]:
    """Finds the instances of a class that the garbage collector doesn't list."""
    while holders:
        holder = holders.pop()
        for part in gc.get_referents(holder):
            if type(part) is kind:
                yield part
            elif (type(part) is dict or type(part) is tuple) and not gc.is_tracked(part):
                holders.append(part)
