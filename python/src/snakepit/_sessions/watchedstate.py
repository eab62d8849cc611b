"""A session's state that notes what a run reads, so that a cached result can be checked."""

from __future__ import annotations

import hashlib
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec
from typing_extensions import override

from snakepit._sessions.state import State, StatePort

if TYPE_CHECKING:
    from collections.abc import Iterator


class StateReads(NamedTuple):
    """The parts of a state that a run has read."""

    values: tuple[str, ...]
    versions: tuple[str, ...]
    names: bool
    """The run has listed or counted the keys."""

    def size(self) -> int:
        """Estimates the bytes of memory that it takes."""
        return 256 + sum(len(key) + 64 for key in (*self.values, *self.versions))


class WatchedState(State):
    """Notes the keys that are read."""

    def __init__(self, port: StatePort) -> None:
        """Has noted nothing yet."""
        super().__init__(port)
        self._values: set[str] = set()
        self._versions: set[str] = set()
        self._names = False

    @override
    def __getitem__(self, key: str) -> Any:
        _note(self._values, key)
        return super().__getitem__(key)

    @override
    def __contains__(self, key: object) -> bool:
        _note(self._values, key)
        return super().__contains__(key)

    @override
    def __iter__(self) -> Iterator[str]:
        self._names = True
        return super().__iter__()

    @override
    def __len__(self) -> int:
        self._names = True
        return super().__len__()

    @override
    def version(self, key: str) -> int:
        _note(self._versions, key)
        return super().version(key)

    def load(self) -> None:
        """Fetches the state unless this call has it already. That doesn't count as a read."""
        self._read()

    def note_all(self) -> None:
        """Counts all that this call has fetched as read."""
        if self._cache is not None:
            self._names = True
            self._values.update(self._cache)
            self._versions.update(self._cache)

    def reads(self) -> StateReads | None:
        """Gives what was read; None if nothing was."""
        if not (self._values or self._versions or self._names):
            return None
        return StateReads(tuple(self._values), tuple(self._versions), self._names)

    def digest(self, reads: StateReads) -> bytes | None:
        """Hashes parts of the state; None if this call hasn't fetched the state."""
        entries = self._cache
        if entries is None:
            return None
        parts = [
            [entries[key].data if key in entries else None for key in reads.values],
            [entries[key].version if key in entries else None for key in reads.versions],
            sorted(entries) if reads.names else None,
        ]
        return hashlib.sha256(msgspec.msgpack.encode(parts)).digest()


def _note(keys: set[str], key: object) -> None:
    if isinstance(key, str):  # a state has no other keys
        keys.add(key)
