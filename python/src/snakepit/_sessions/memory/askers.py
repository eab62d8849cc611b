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

    __slots__ = ("calls", "reads")

    def __init__(self) -> None:
        self.calls: set[Asker] = set()
        self.reads: set[Read] = set()  # a cancelled checkpoint may outlast the next one

    def add(self, calls: Sequence[Asker]) -> None:
        """Counts calls until their ends, and waits while a checkpoint reads the dict."""
        calls = [call for call in calls if not call.ended]  # its own checkpoint may be what asks
        for call in calls:
            call.has_asked_for_memory = True
            self.calls.add(call)
        while calls and self.reads:
            calls[0].raise_if_stopped()
            time.sleep(_LOOK_INTERVAL)


class Read:
    """A checkpoint's read of a dict, which holds new askers back within ``with``.

    Entering gives False, and holds none back, if an asker is running.
    """

    __slots__ = ("_askers",)

    def __init__(self, askers: Askers | None) -> None:
        """Takes None for a dict whose askers aren't counted."""
        self._askers = askers

    def __enter__(self) -> bool:
        askers = self._askers
        if askers is None:
            return True
        askers.reads.add(self)
        askers.calls.difference_update([call for call in askers.calls.copy() if call.ended])
        if askers.calls:
            self.end()
            return False
        return True

    def __exit__(self, *_: object) -> None:
        self.end()

    def end(self) -> None:
        """Lets calls have the dict again. It may be repeated."""
        if self._askers is not None:
            self._askers.reads.discard(self)
