"""The base class of adapters."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar, Literal

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from snakepit._sessions.memory.checkpoint import Checkpoint
    from snakepit._sessions.session import Session

Affinity = Literal["hint", "home", "strict_queue", "strict_fail_fast"]


class Adapter:
    """A set of tools that share state. One instance lives as long as its worker.

    ::

        class Digits(Adapter):
            def setup(self) -> None:
                self.model = load()

            @tool
            def predict(self, pixels: list[float]) -> int: ...
    """

    slots: ClassVar[int] = 1
    """How many calls run at once, at least 1. With more, ``def`` tools run on threads.

    The host's knob ``slots`` overrides it.
    """

    affinity: ClassVar[Affinity | None] = None
    """What a session's calls do while the worker that is the session's home is busy, or gone.

    ``hint``: they take any free worker. ``home``: they wait; when the home is gone, the session
    gets another one. ``strict_queue``: they wait, and fail once a home has died.
    ``strict_fail_fast``: they don't even wait. None: ``home`` for an adapter with session hooks,
    else ``hint``. The host's knob ``affinity`` overrides it, and so does the call that opens the
    session.
    """

    # All methods below may be ``def`` or ``async def``. The latter run on the event loop on which
    # ``async def`` tools run.

    def setup(self) -> Awaitable[None] | None:
        """Runs once, before the first call. An exception ends the worker.

        As ``def`` it runs on the main thread.
        """

    def close(self) -> Awaitable[None] | None:
        """Runs last when the worker ends in order; it has about a second."""

    # Session hooks. The host calls those that an adapter overrides, one after the other with the
    # session's calls.

    def on_session_open(self, session: Session) -> Awaitable[None] | None:
        """Runs before the first call of a new session whose home is this worker."""

    def on_session_restore(self, session: Session, saved: bytes | None) -> Awaitable[None] | None:
        """Restores a session that had another home, before its first call here.

        Args:
            session: the session, with its state.
            saved: the result of on_session_save at the old home; None when that couldn't be called.
        """

    def on_session_save(self, session: Session) -> Awaitable[bytes | None] | bytes | None:
        """Gives bytes for on_session_restore at the session's next home.

        It runs before the session leaves this worker in order: because the worker is replaced, or
        the session sleeps or moves to another node. It doesn't run after the death of a worker or
        a node.
        """

    def on_session_close(self, session: Session, moved: bool) -> Awaitable[None] | None:
        """Runs when a session whose home is this worker has ended here.

        Args:
            session: the session; its state may be gone already.
            moved: the session goes on at another home.
        """

    def on_memory_migrate(
        self, session: Session, checkpoint: Checkpoint
    ) -> Awaitable[dict[Any, Any]] | dict[Any, Any]:
        """Gives a session's memory when its checkpoint can't be unpickled, as after a rename.

        If it raises, the call fails and the checkpoint is kept.

        Args:
            session: the session. Its state can be used, and its memory can't.
            checkpoint: has the error, and can be loaded with other classes.
        """
        del session
        raise checkpoint.error
