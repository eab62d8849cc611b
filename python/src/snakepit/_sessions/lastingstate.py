"""A session's state that a resource or a hook may keep beyond its own call."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._sessions.state import State

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator


class LastingState(State):
    """Stands for the state of the session's running call.

    A State has one call's copy, and writes through that call. A kept one would miss later writes.
    """

    def __init__(self, first: State, of_running_call: Callable[[], State | None]) -> None:
        """Makes it.

        Args:
            first: the state where no call of the session runs, as in a thread that a call starts.
            of_running_call: gives the state of the session's running call.
        """
        self._port = first._port  # noqa: SLF001  Session.memory asks it
        self._first = first
        self._of_running_call = of_running_call

    @override
    def __getitem__(self, key: str) -> Any:
        return self._current()[key]

    @override
    def __contains__(self, key: object) -> bool:
        return key in self._current()

    @override
    def __iter__(self) -> Iterator[str]:
        return iter(self._current())

    @override
    def __len__(self) -> int:
        return len(self._current())

    @override
    def __repr__(self) -> str:
        return repr(self._current())

    @override
    def version(self, key: str) -> int:
        return self._current().version(key)

    @override
    async def aload(self) -> None:
        await self._current().aload()

    @override
    async def aversion(self, key: str) -> int:
        return await self._current().aversion(key)

    @override
    def modify(self, *args: Any, **kwargs: Any) -> Any:
        return self._current().modify(*args, **kwargs)

    @override
    async def amodify(self, *args: Any, **kwargs: Any) -> Any:
        return await self._current().amodify(*args, **kwargs)

    @override
    def write(self, *args: Any, **kwargs: Any) -> int:
        return self._current().write(*args, **kwargs)

    @override
    async def awrite(self, *args: Any, **kwargs: Any) -> int:
        return await self._current().awrite(*args, **kwargs)

    def _current(self) -> State:
        state = self._of_running_call()
        return self._first if state is None else state
