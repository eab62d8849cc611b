"""Pickles a memory into the parts of a checkpoint."""

from __future__ import annotations

import pickle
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
    from collections.abc import Callable

    from snakepit._sessions.memory.layout import Saved
    from snakepit._sessions.memory.sharedbytes import Conflict, Span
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
    pickling = _Pickling(stay, partial(_Parts, check, end), meet)
    sink = pickling.run()
    left_out, items = pickling.left_out, pickling.items
    keys = tuple(left.key for left in left_out[:MAX_KEYS])
    loss = combined(stay.loss, MemoryLoss(keys=keys) if keys else None)
    taken = sink.snapshot(loss, left_out, stay.newly_saved or stay.saved)
    taken.layout.places = stay.key_order.places(items) or UNSET
    taken.layout.has_hook_data = stay.has_hook_data or UNSET
    if stay.files is not None:
        taken.add_files(stay.files)
    return taken


class _Pickling:
    """Pickles a memory's items, and removes those that can't be stored."""

    def __init__(
        self, stay: Stay, new_sink: Callable[[], _Parts], meet: Callable[[type], None] | None
    ) -> None:
        self.items = dict(stay.memory)
        self.left_out: list[LeftOut] = []
        self._stay = stay
        self._new_sink = new_sink
        self._meet = meet

    def run(self) -> _Parts:
        keys = self.items.copy()
        sink, overlaps = self._first_pickle()
        while (conflict := overlaps.conflict()) is not None:
            self._remove_sharing(conflict)
            sink, overlaps = self._first_pickle()
        if overlaps.find():
            sink = self._dump(self._stay.key_order.arranged(self.items), overlaps)
        self._stay.note_pickled(keys, {left.key for left in self.left_out})
        return sink

    def _first_pickle(self) -> tuple[_Parts, Overlaps]:
        stay = self._stay
        while True:
            arranged, overlaps = stay.key_order.arranged(self.items), Overlaps()
            if stay.is_plain:
                sink = self._new_sink()
                if plain.dump(stay.memory, arranged, sink, overlaps):
                    return sink, overlaps
                stay.is_plain = False
                continue
            try:
                return self._dump(arranged, overlaps), overlaps
            except Exception as e:
                if failures.is_too_deep(e) and not stay.is_deep:
                    stay.is_deep = True
                elif failures.is_passing(e) or not self._remove_faulty():
                    raise

    def _dump(self, items: Any, overlaps: Overlaps) -> _Parts:
        stay, sink = self._stay, self._new_sink()
        dump = picklers.dumper(
            stay.memory, with_shapes=True, meet=self._meet, overlaps=overlaps, is_deep=stay.is_deep
        )
        dump(items, sink)
        return sink

    def _remove_faulty(self) -> bool:
        """Pickles each item alone, and removes those that fail. Tells whether it may try again."""
        before = len(self.items)
        for key, value in list(self.items.items()):
            try:
                self._dump({key: value}, Overlaps())
            except Exception as e:
                if failures.is_passing(e):
                    raise
                if failures.is_too_deep(e) and not self._stay.is_deep:
                    self._stay.is_deep = True
                    return True
                self._remove(key, failures.reason_of(e), type(e))
        return len(self.items) < before

    def _remove_sharing(self, conflict: Conflict) -> None:
        first = self._key_with(conflict.first)
        last = first if conflict.second is None else self._key_with(conflict.second)
        self._remove(last, conflict.reason(failures.name_of(first)), pickle.PicklingError)

    def _key_with(self, span: Span) -> Any:
        for key, value in self.items.items():
            self._dump({key: value}, alone := Overlaps())
            if any(span.is_like(other) for other in alone.spans()):
                return key
        raise RuntimeError("the memory's arrays changed during iteration")  # a passing failure

    def _remove(self, key: Any, reason: str, kind: type[Exception]) -> None:
        is_needed = not self._stay.is_sync and key in self._stay.stored_keys
        self.left_out.append(LeftOut(failures.name_of(key), reason, kind, is_needed))
        del self.items[key]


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
