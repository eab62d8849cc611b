"""The base class of adapters."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar, Literal

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from snakepit._sessions.memory.checkpoint import Checkpoint
    from snakepit._sessions.session import Session

Affinity = Literal["hint", "home", "strict_queue", "strict_fail_fast"]


class Adapter:
    """A set of tools that share state. A worker has one instance.

    ::

        class Digits(Adapter):
            def setup(self) -> None:
                self.model = load()

            @tool
            def predict(self, pixels: list[float]) -> int: ...

    The constructor gets the knob ``adapter_args``. Its hints convert and check the values, a
    parameter without a hint gets a ``str``, and a wrong argument keeps the worker from starting.

    ``setup``, ``close`` and the session hooks may be ``async def``. A hook that a call has caused
    runs under that call's deadline, and its exception fails the call. No hook runs on a worker that
    isn't the session's home, where ``session.home`` is False. A call gets there by the affinity
    ``hint``, or if it's nested in a host tool and needs the slot that the outer call holds.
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

        As ``def`` it runs on the main thread. With ``worker_per_session``, it runs
        when the session and its files have come, and an exception fails that call.

        Each call starts with the context variables that the import and ``setup`` have set, and what
        it sets reaches no other call. Values in a ``threading.local``, such as PyTorch's gradient
        mode, belong to one thread, so set them in the tool. With several slots, an object that only
        its own thread may use, such as a connection of sqlite3, raises in tools.
        """

    def close(self) -> Awaitable[None] | None:
        """Runs last when the worker ends in order; it has about a second.

        Running calls are cancelled first, and get half of that second. ``atexit`` functions run
        afterwards, but in a forked worker not those that the import has registered. The worker
        doesn't wait for threads, and ends the children of ``multiprocessing``.
        """

    # Session hooks. The host calls those that an adapter overrides, one after the other with the
    # session's calls.

    def on_session_open(self, session: Session) -> Awaitable[None] | None:
        """Runs before the first call of a new session whose home is this worker.

        If it fails, the next call runs it again. A later host runs on_session_restore instead.
        """

    def on_session_restore(self, session: Session, saved: bytes | None) -> Awaitable[None] | None:
        """Restores a session that had another home, before its first call here.

        The memory is back by then. If the hook is interrupted, it runs again with the same bytes.
        Once it has succeeded the bytes are spent, so after a later crash it gets None. A strict
        session without this hook or a memory fails after a planned move, as if its home had died.

        Args:
            session: the session, with its state.
            saved: the result of on_session_save at the old home; None when that couldn't be called.
        """

    def on_session_save(self, session: Session) -> Awaitable[bytes | None] | bytes | None:
        """Gives bytes for on_session_restore at the session's next home.

        It runs before the session leaves this worker in order: because the worker is replaced, the
        host stops, or the session sleeps, has been idle for an hour, or moves to another node. It
        also runs for a backup, a copy and an upgrade's trial, after which the session goes on here.
        It doesn't run after the death of a worker or a node.

        The knobs ``save_timeout`` (5 s) and ``max_saved`` (1 MiB) limit it. If it raises or exceeds
        them, the session stays in this worker, and a reload, a move or an upgrade fails. If the
        worker has to end, the session's calls fail until someone accepts the loss, so there the
        hook may return 64 MiB. In a stop it may also take a minute, unless ``shutdown_timeout`` is
        set. With the knob ``move_without_save``, the session goes on with None instead.
        """

    def on_session_close(self, session: Session, moved: bool) -> Awaitable[None] | None:
        """Runs when a session whose home is this worker has ended here.

        It has 2 s, or 30 s after an expiry. An exception is logged, and the hook isn't repeated. It
        doesn't run when the host stops. A sleeping session that is closed or expires wakes for it,
        unless ``--force`` closes it. After a move to another node the state fails with ``fenced``,
        and after any move a write may, so write the state in on_session_save or in each call.

        Args:
            session: the session; its state may be gone already.
            moved: the session goes on at another home.
        """

    def on_memory_migrate(
        self, session: Session, checkpoint: Checkpoint
    ) -> Awaitable[dict[Any, Any]] | dict[Any, Any]:
        """Gives a session's memory when its checkpoint can't be unpickled, as after a rename.

        If it raises, the call fails and the checkpoint is kept.

        Its result replaces the checkpoint. That can happen without a call: a reload at once
        restores each session for which on_session_save has returned bytes.

        Args:
            session: the session. Its state can be used, and its memory can't.
            checkpoint: has the error, and can be loaded with other classes.
        """
        del session
        raise checkpoint.error
