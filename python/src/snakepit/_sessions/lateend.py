"""The end of a session's resources, if it comes only when the session's id arrives again.

The state is then that of a new session, or newer than what the resources hold.
"""

from __future__ import annotations

import contextlib
import logging
from typing import TYPE_CHECKING, Any

from snakepit._sessions.state import SET, State, StatePort

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from snakepit._sessions.memory.stay import Stay
    from snakepit._sessions.session import Session


@contextlib.contextmanager
def without_writes(session: Session) -> Iterator[None]:
    """Drops the writes to a session's state. An exception would skip the rest of a clean-up."""
    holder: Any = session
    state = session.state
    holder.state = State(_Dropping(state._port, session.id))  # noqa: SLF001  the SDK's own
    try:
        yield
    finally:
        holder.state = state


class _Dropping:
    """Host tools that read the state, and log a write in the place of making it."""

    def __init__(self, port: StatePort, session: str) -> None:
        self._port = port
        self._session = session
        self._stay: Stay | None = None
        self.live_state: State | None = None  # no call stores its changes

    @property
    def ended(self) -> bool:
        return self._port.ended

    def ask(self, tool: str, arguments: Mapping[str, object]) -> Any:
        return self._drop() if tool == SET else self._port.ask(tool, arguments)

    async def ask_async(self, tool: str, arguments: Mapping[str, object]) -> Any:
        return self._drop() if tool == SET else await self._port.ask_async(tool, arguments)

    def in_loop(self) -> bool:
        return self._port.in_loop()

    def stay(self) -> Stay:
        """Gives an empty memory that isn't kept: the session's own is no longer the resource's."""
        from snakepit._sessions.memory.stay import Stay  # noqa: PLC0415  few adapters need it

        if self._stay is None:
            self._drop()
            self._stay = Stay()
        return self._stay

    def _drop(self) -> int:
        text = "a resource of an earlier stay of the session %r ends only now; its write is dropped"
        logging.getLogger("snakepit").error(text, self._session)
        return 0
