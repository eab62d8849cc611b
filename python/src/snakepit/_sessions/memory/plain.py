"""Pickles a small memory of built-in values, which runs no code of the adapter and is quick."""

from __future__ import annotations

import pickle
from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._sessions.memory.layout import FORMAT, Layout
from snakepit._sessions.memory.memory import Memory
from snakepit._sessions.memory.snapshot import Snapshot

if TYPE_CHECKING:
    from snakepit._sessions.memory.stay import Stay


class _Sink:
    def __init__(self, most: int) -> None:
        self.data = b""
        self._most = most

    def write(self, data: Any, /) -> None:
        """Stops a large pickle at its first frame, which has 64 KiB."""
        if len(self.data) + len(data) > self._most:
            raise pickle.PicklingError
        self.data += data


class _Pickler(pickle.Pickler):
    memory: Memory

    @override
    def reducer_override(self, value: Any, /) -> Any:
        """Isn't called for numbers, texts, bytes, and the built-in collections."""
        if value is self.memory:
            return Memory, ()
        if value is Memory:
            return NotImplemented
        raise pickle.PicklingError


def take(stay: Stay, most: int) -> Snapshot | None:
    """Does what snapshot.take does; None if the memory has other values, or more bytes."""
    has_more = stay.folder or stay.newly_saved or stay.saved
    if has_more or max(stay.size or 0, len(stay.memory)) >= most:
        return None
    sink = _Sink(most)
    pickler = _Pickler(sink, 5)
    pickler.memory = stay.memory
    try:
        pickler.dump((stay.memory, dict(stay.memory)))
    except Exception:  # noqa: BLE001  snapshot.take knows what a failure means
        return None
    return Snapshot(Layout(FORMAT, len(sink.data), [], [], stay.loss), [sink.data], [])
