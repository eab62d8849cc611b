"""An adapter whose session's memory lives in another process."""

from __future__ import annotations

import abc
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._sessions.memory.save import Terms
    from snakepit._sessions.memory.stay import Stay
    from snakepit._sessions.memory.store import Connection
    from snakepit._sessions.memory.tracker import Taken


class Keeper(abc.ABC):
    """Reads and writes checkpoints in the worker's place, which then unpickles nothing."""

    @abc.abstractmethod
    def load_memory(self, stay: Stay, store: Connection | None, check: Callable[[], None]) -> None:
        """Replaces the memory by a checkpoint, or by an empty one without a store.

        Args:
            stay: the new stay, with what the host knows to be lost. Its dict stays empty.
            store: an open connection from which to read.
            check: raises to stop the work.
        """

    @abc.abstractmethod
    def save_memory(self, store: Connection, connect: Callable[[], None], terms: Terms) -> Taken:
        """Gives a checkpoint as a patch, or writes it to the store once connect has opened it."""
