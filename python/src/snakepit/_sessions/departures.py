"""The sessions without a memory that have left this worker, or haven't quite come to it.

A host that dies in the middle of a move takes the saved bytes with it. The next host takes this
worker for the session's home, although the adapter may have nothing of the session.
"""

from __future__ import annotations

import threading
from collections import OrderedDict
from typing import Final

import msgspec

MAX_SESSIONS: Final = 10_000
MAX_BYTES: Final = 16 << 20


class Departure(msgspec.Struct):
    """A session that the adapter has saved, or may not have."""

    epoch: int
    saved: bytes | None
    has_left: bool = False
    """Its close hook has begun, or its open or restore hook has begun and not succeeded."""

    def saved_for(self, epoch: int) -> bytes | None:
        """Gives None under another epoch, which may be that of a later session with this id."""
        return self.saved if epoch == self.epoch else None


class Departures:
    """Keeps each departure until its session is opened or restored, or calls a tool here.

    Beyond the limits, the oldest lose their bytes or are forgotten.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._all: OrderedDict[str, Departure] = OrderedDict()
        self._with_bytes: OrderedDict[str, Departure] = OrderedDict()
        self._unknown: OrderedDict[str, None] = OrderedDict()
        self._size = 0

    def note_saved(self, session: str, epoch: int, saved: bytes | None) -> None:
        """Records the result of a save hook."""
        self._put(session, Departure(epoch, saved))

    def note_arriving(self, session: str, epoch: int, saved: bytes | None) -> None:
        """Records that an open or restore hook begins, which the loss of the host interrupts."""
        self._put(session, Departure(epoch, saved, has_left=True))

    def note_left(self, session: str, epoch: int) -> None:
        """Records that a session goes on at another home. Its saved bytes stay."""
        if departure := self.find(session):
            departure.has_left = True
        else:
            self._put(session, Departure(epoch, None, has_left=True))

    def note_unknown(self, session: str) -> None:
        """Records that no call of a session has come, or none since one with its id has ended."""
        with self._lock:
            self._drop(session)
            self._unknown[session] = None
            if len(self._unknown) > MAX_SESSIONS:
                self._drop(next(iter(self._unknown)))

    def is_unknown(self, session: str) -> bool:
        """Tells whether that is the last that was recorded of a session."""
        return session in self._unknown

    def find(self, session: str) -> Departure | None:
        """Gives None for a session that is neither leaving nor arriving."""
        return self._all.get(session)

    def forget(self, session: str) -> None:
        """Records that the adapter has a session."""
        if session in self._all or session in self._unknown:
            with self._lock:
                self._drop(session)

    def _put(self, session: str, departure: Departure) -> None:
        if len(departure.saved or b"") > MAX_BYTES:
            departure.saved = None
        with self._lock:
            self._drop(session)
            self._all[session] = departure
            if departure.saved:
                self._with_bytes[session] = departure
                self._size += len(departure.saved)
            if len(self._all) > MAX_SESSIONS:
                self._drop(next(iter(self._all)))
            while self._size > MAX_BYTES:
                _, oldest = self._with_bytes.popitem(last=False)
                self._size -= len(oldest.saved or b"")
                oldest.saved = None

    def _drop(self, session: str) -> None:
        self._unknown.pop(session, None)
        self._all.pop(session, None)
        if gone := self._with_bytes.pop(session, None):
            self._size -= len(gone.saved or b"")
