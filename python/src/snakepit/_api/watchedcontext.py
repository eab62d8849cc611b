"""The Context of a cached tool, which notes what the run reads."""

from __future__ import annotations

from typing import Any, Final

from typing_extensions import override

from snakepit._api.context import Context, Port
from snakepit._sessions.watchedstate import WatchedState

WATCHED: Final = ("session", "metadata", "caller")


class WatchedContext(Context):
    """Notes whether the run has looked at its session, its metadata or its caller."""

    def __init__(self, port: Port, **call: Any) -> None:
        """Takes the arguments of Context."""
        self.watched_reads: set[str] = set()
        """Which of WATCHED were read."""
        self.watched_state = WatchedState(port)
        super().__init__(port, **call)
        if self.session is not None:
            self.session.state = self.watched_state  # type: ignore[misc]  # final for tools
        self.watched_reads.clear()

    @override
    def __getattribute__(self, name: str) -> Any:
        if name in WATCHED or name == "__dict__":
            # A copy is made without __init__, and gets the set with the original's attributes.
            reads = super().__getattribute__("__dict__").get("watched_reads", set())
            reads.update(WATCHED if name == "__dict__" else (name,))
        return super().__getattribute__(name)
