"""What sessions without a memory have saved when they left this worker.

A host that dies in the middle of a move takes the saved bytes with it. The next host takes this
worker for the session's home, and asks for them again when the adapter has nothing left to save.
"""

from __future__ import annotations

import threading
from dataclasses import dataclass
from typing import Final

MAX_SESSIONS: Final = 10_000
MAX_BYTES: Final = 16 << 20


@dataclass(slots=True)
class Departure:
    """A session whose save hook has run."""

    epoch: int
    saved: bytes | None
    has_left: bool = False
    """Its close hook has begun."""

    def saved_for(self, epoch: int) -> bytes | None:
        """Gives None under another epoch, which may be that of a later session with this id."""
        return self.saved if epoch == self.epoch else None


class Departures:
    """Keeps each departure until its session ends, comes back or calls a tool here.

    Beyond the limits, the oldest lose their bytes or are forgotten.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._all: dict[str, Departure] = {}
        self._size = 0

    def note_saved(self, session: str, epoch: int, saved: bytes | None) -> None:
        """Records the result of a save hook."""
        kept = None if saved is None or len(saved) > MAX_BYTES else saved
        with self._lock:
            self._drop(session)
            self._all[session] = Departure(epoch, kept)
            self._size += len(kept or b"")
            if len(self._all) > MAX_SESSIONS:
                self._drop(next(iter(self._all)))
            for oldest in self._all.values():
                if self._size <= MAX_BYTES:
                    break
                self._size -= len(oldest.saved or b"")
                oldest.saved = None

    def find(self, session: str) -> Departure | None:
        """Gives None for a session that is not leaving."""
        return self._all.get(session)

    def forget(self, session: str) -> None:
        """Drops the departure of a session, if it has one."""
        if session in self._all:
            with self._lock:
                self._drop(session)

    def _drop(self, session: str) -> None:
        if gone := self._all.pop(session, None):
            self._size -= len(gone.saved or b"")
