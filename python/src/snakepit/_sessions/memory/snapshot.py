"""Pickles a memory into the parts of a checkpoint."""

from __future__ import annotations

import sys
import time
from functools import partial
from typing import TYPE_CHECKING, Any

from msgspec import UNSET

from snakepit._sessions.memory import picklers, plain
from snakepit._sessions.memory.layout import (
    FORMAT,
    MIN_PART,
    Layout,
    is_payload,
)
from snakepit._sessions.memory.loss import MAX_KEYS, MemoryLoss, combined
from snakepit._sessions.memory.overlaps import Overlaps
from snakepit._sessions.memory.pickled import LeftOut, Snapshot
from snakepit._sessions.pickling import failures

if TYPE_CHECKING:
    import pickle
    from collections.abc import Callable

    from snakepit._sessions.memory.layout import Saved
    from snakepit._sessions.memory.stay import Stay


class OverBudget(BaseException):
    """Ends a pickle that takes too long. The adapter's ``except Exception`` lets it pass."""


def take(
    stay: Stay,
    check: Callable[[], None],
    budget: float | None = None,
    meet: Callable[[type], None] | None = None,
) -> Snapshot:
    """Pickles a memory without the keys that can't be pickled.

    Args:
        stay: has the memory.
        check: is called often, and raises to stop the work.
        budget: how many seconds of CPU time it may take.
        meet: gets the class of each value that isn't built in, before that class's code runs.

    Raises:
        OverBudget: it takes longer.
        Exception: a failure that no key is at fault for.
    """
    end = None if budget is None else time.thread_time() + budget
    items = dict(stay.memory)
    left_out: list[LeftOut] = []
    new_sink, overlaps = partial(_Parts, check, end), Overlaps()
    sink = new_sink()
    if stay.is_plain:
        stay.is_plain = plain.dump(stay.memory, stay.key_order.arranged(items), sink, overlaps)
    if not stay.is_plain:
        overlaps = Overlaps()
        sink, left_out = _dump_what_can_be(stay, items, new_sink, meet, overlaps)
    if overlaps.find():
        sink, more = _dump_what_can_be(stay, items, new_sink, meet, overlaps)
        left_out += more
    keys = tuple(left.key for left in left_out[:MAX_KEYS])
    loss = combined(stay.loss, MemoryLoss(keys=keys) if keys else None)
    taken = sink.snapshot(loss, left_out, stay.newly_saved or stay.saved)
    taken.layout.places = stay.key_order.places(items) or UNSET
    if stay.files is not None:
        taken.add_files(stay.files)
    return taken


def _dump_what_can_be(
    stay: Stay,
    items: dict[Any, Any],
    new_sink: Callable[[], _Parts],
    meet: Callable[[type], None] | None,
    overlaps: Overlaps,
) -> tuple[_Parts, list[LeftOut]]:
    """Pickles items, after it has removed those that fail."""
    dump = picklers.dumper(stay.memory, with_shapes=True, meet=meet, overlaps=overlaps)
    left_out: list[LeftOut] = []
    while True:
        sink = new_sink()
        try:
            dump(stay.key_order.arranged(items), sink)
        except Exception as e:
            if failures.is_passing(e):
                raise
            found = _remove_faulty(items, lambda item: dump(item, new_sink()))
            if not found:
                raise
            left_out += found
        else:
            return sink, left_out


def _remove_faulty(items: dict[Any, Any], dump: Callable[[dict[Any, Any]], None]) -> list[LeftOut]:
    """Pickles each item alone, and removes those that fail."""
    found, good = [], {}
    for key, value in items.items():
        try:
            dump({key: value})
        except Exception as e:
            if failures.is_passing(e):
                raise
            found.append(LeftOut(failures.name_of(key), failures.reason_of(e), type(e)))
        else:
            good[key] = value
    items.clear()
    items.update(good)
    return found


class _Parts:
    """A Sink that sorts a pickler's output into parts, and copies none of the large ones."""

    def __init__(self, check: Callable[[], None], end: float | None) -> None:
        self._check = check
        self._end = end
        self._pickle = bytearray()
        self._payloads: list[tuple[int, bytes | memoryview]] = []
        self._buffers: list[memoryview] = []

    def write(self, data: Any, /) -> None:
        if is_payload(data, after=self._pickle):
            payload = data if type(data) is bytes else memoryview(data)
            self._payloads.append((len(self._pickle), payload))
        else:
            self._pickle += data
        self._pace()

    def take_buffer(self, buffer: pickle.PickleBuffer, /) -> bool:
        view = buffer.raw()
        if len(view) < MIN_PART:
            return True
        self._buffers.append(view)
        self._pace()
        return False

    def snapshot(
        self, loss: MemoryLoss | None, left_out: list[LeftOut], saved: Saved | None
    ) -> Snapshot:
        payloads = [(offset, len(payload)) for offset, payload in self._payloads]
        sizes = [len(buffer) for buffer in self._buffers]
        layout = Layout(FORMAT, len(self._pickle), payloads, sizes, loss)
        parts = [payload for _, payload in self._payloads]
        taken = Snapshot(layout, [self._pickle, *parts, *self._buffers], left_out)
        if saved is not None:
            layout.saved_by, layout.saved = saved.session, len(saved.data)
            taken.parts.append(saved.data)
        return taken

    def _pace(self) -> None:
        self._check()
        if self._end is None or time.thread_time() < self._end:
            return
        if "polars" in sys.modules and b"polars." in self._pickle:
            self._end = None  # polars would wait for its threads in a forked child
            return
        raise OverBudget
