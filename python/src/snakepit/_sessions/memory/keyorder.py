"""Chooses the order in which the keys of a memory are pickled.

A pickle numbers its objects, and refers to a repeated one, such as a class or a dict's key, by that
number. So a value that grows changes the bytes of all later values. The keys that change go last.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import xxhash

from snakepit._sessions.memory import picklers, plain
from snakepit._sessions.memory.layout import MIN_PART
from snakepit._sessions.memory.shapes import PLAIN_TYPES

if TYPE_CHECKING:
    import pickle
    from collections.abc import Callable, Collection

# A survey costs a pickler for each key.
_MAX_KEYS: Final = 256


class Measure(NamedTuple):
    """The pickle of one key."""

    size: int
    """Its own bytes, without those of the buffers."""
    digest: int
    buffers: int
    """The bytes of those."""
    seconds: float


class _Measurer:
    def __init__(self, check: Callable[[], None]) -> None:
        self.size = self.buffers = 0
        self.digest = xxhash.xxh3_64()
        self._check = check

    def write(self, data: Any, /) -> None:
        self._check()
        self.size += memoryview(data).nbytes
        self.digest.update(data)

    def take_buffer(self, buffer: pickle.PickleBuffer, /) -> bool:
        size = len(buffer.raw())
        self.buffers += size if size >= MIN_PART else 0
        return size < MIN_PART


def survey(memory: dict[Any, Any], check: Callable[[], None]) -> dict[Any, Measure]:
    """Pickles each key alone. It leaves out those that fail, which their checkpoint reports."""
    dump, found = picklers.dumper(memory), {}
    for key, value in dict(memory).items():
        sink, began = _Measurer(check), time.thread_time()
        try:
            dump({key: value}, sink)
        except Exception:  # noqa: BLE001, S112  a value's own code may raise anything
            continue
        seconds = time.thread_time() - began
        found[key] = Measure(sink.size, sink.digest.intdigest(), sink.buffers, seconds)
    return found


class KeyOrder:
    """Learns from the checkpoints that were too large for a patch."""

    def __init__(self) -> None:
        self.ranks: dict[Any, int] = {}
        """Keys with a lower rank are pickled earlier, and those without one last."""
        self._last: dict[Any, Measure] = {}
        self._pause = self._skips = 0

    def places(self, items: Collection[Any]) -> list[int]:
        """Lists the places of some keys in their order for a pickle; none if that is theirs."""
        ranks, keys = self.ranks, list(items) if self.ranks and len(items) <= _MAX_KEYS else []
        if not PLAIN_TYPES.issuperset(map(type, keys)):  # the hash of another may need its value
            return []
        places = sorted(range(len(keys)), key=lambda i: ranks.get(keys[i], _MAX_KEYS))
        return [] if places == sorted(places) else places

    def arranged(self, items: dict[Any, Any]) -> Any:
        """Gives what is unpickled as items."""
        places = self.places(items)
        return plain.Arranged(items, places) if places else items

    def resume(self, keys: list[Any], places: list[int]) -> None:
        """Goes on with the order of a checkpoint that was loaded."""
        self.ranks = {keys[i]: rank for rank, i in enumerate(places) if i < len(keys)}

    def learn(self, memory: dict[Any, Any], check: Callable[[], None]) -> bool:
        """Puts the keys first that are as they were, and the larger ones first among equals.

        Tells whether the order has changed. It pickles the memory once more, so it pauses for twice
        as long each time.
        """
        if self._skips or not 1 < len(memory) <= _MAX_KEYS:
            self._skips = max(self._skips - 1, 0)
            return False
        before = self.places(memory)
        last, now = self._last, survey(memory, check)
        has_changed = {key: key not in last or last[key].digest != now[key].digest for key in now}
        order = sorted(now, key=lambda key: (has_changed[key], -now[key].size))
        if last:
            self._skips = self._pause = 2 * self._pause + 1
        self.ranks, self._last = {key: rank for rank, key in enumerate(order)}, now
        return self.places(memory) != before
