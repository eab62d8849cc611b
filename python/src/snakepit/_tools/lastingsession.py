"""The Session that resources and hooks get."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._api.context import current, running
from snakepit._sessions.lastingstate import LastingState
from snakepit._sessions.session import Session

if TYPE_CHECKING:
    from snakepit._sessions.state import State


class LastingSession(Session):
    """A session that an adapter may keep: its state is that of the call that is running."""

    __slots__ = ()

    @classmethod
    def of(cls, first: Session) -> Session:
        """Makes one of a call's session. Where no call runs, it has the state of that call."""
        port = first.state._port  # noqa: SLF001  the SDK's own
        made = cls(port, first.id, home=first.home, epoch=first.epoch)
        made.state = first.state  # type: ignore[misc]  # final for tools
        return made

    @override
    def __getattribute__(self, name: str) -> Any:
        own = super().__getattribute__(name)
        state = self._state_of_call() if name == "state" else None
        if state is None:
            return own
        return LastingState(state, self._state_of_call)

    def _state_of_call(self) -> State | None:
        now = current().session if running.get() is not None else None
        return now.state if now is not None and now == self else None
