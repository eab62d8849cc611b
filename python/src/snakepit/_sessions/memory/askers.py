"""The calls that have asked for a dict, whose checkpoints wait for no other call."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final, Protocol

if TYPE_CHECKING:
    from collections.abc import Sequence

# How often a call looks whether a checkpoint still reads the dict, in seconds.
_LOOK_INTERVAL: Final = 0.001


class Asker(Protocol):
    """What Askers needs of a call."""

    has_asked_for_memory: bool

    @property
    def ended(self) -> bool:
        """Whether the call is over."""

    def raise_if_stopped(self) -> None:
        """Raises if the call was cancelled, or is past its deadline."""


class Askers:
    """Keeps a dict's checkpoints and the calls that ask for it apart.

    There is no lock, which an interrupt could leave taken. Each side announces itself first, and
    then looks for the other.
    """

    __slots__ = ("_calls", "_readers")

    def __init__(self) -> None:
        self._calls: set[Asker] = set()
        self._readers: set[object] = set()  # a cancelled checkpoint may outlast the next one

    def add(self, calls: Sequence[Asker]) -> None:
        """Counts calls until their ends, and waits while a checkpoint reads the dict."""
        for call in calls:
            call.has_asked_for_memory = True
            self._calls.add(call)
        while calls and self._readers:
            calls[0].raise_if_stopped()
            time.sleep(_LOOK_INTERVAL)

    def begin_read(self, reader: object) -> bool:
        """Holds new askers back until end_read; False, and holds none, if an asker is running."""
        self._readers.add(reader)
        self._calls.difference_update([call for call in self._calls.copy() if call.ended])
        if self._calls:
            self.end_read(reader)
            return False
        return True

    def end_read(self, reader: object) -> None:
        """Lets calls have the dict again. It may be repeated."""
        self._readers.discard(reader)
