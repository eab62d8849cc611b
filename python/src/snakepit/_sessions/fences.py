"""The highest epoch that a worker has seen of each session."""

from __future__ import annotations

from collections import OrderedDict
from typing import Final

MAX_SESSIONS: Final = 100_000


class Fences:
    """Tells a session's current owner from a replaced one, by the epochs of their calls.

    It outlives lanes and hosts, so the next host's calls are compared with the last one's. When it
    is full it forgets the session that was quiet for longest: a late call of a replaced owner comes
    soon after the new owner's first one. Not thread-safe.
    """

    def __init__(self, most: int = MAX_SESSIONS) -> None:
        """Remembers nothing yet.

        Args:
            most: how many sessions are remembered.
        """
        self._most = most
        self._highest: OrderedDict[str, int] = OrderedDict()

    def record(self, session: str, epoch: int) -> int:
        """Records a call's epoch and gives the highest of its session."""
        highest = self._highest.get(session)
        if highest is None or highest < epoch:
            highest = self._highest[session] = epoch
            if len(self._highest) > self._most:
                self._highest.popitem(last=False)
        self._highest.move_to_end(session)
        return highest

    def is_new(self, session: str) -> bool:
        """Tells that no call of a session has come. Once the table is full, it can't know."""
        return session not in self._highest and len(self._highest) < self._most

    def highest(self, session: str) -> int:
        """Gives the highest epoch of a session; 0 when none is remembered."""
        return self._highest.get(session, 0)
