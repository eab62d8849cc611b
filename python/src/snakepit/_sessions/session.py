"""A session as a tool sees it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit import errors
from snakepit._sessions import forkhook  # noqa: F401  it must be imported before any adapter
from snakepit._sessions.state import State, StatePort

if TYPE_CHECKING:
    from pathlib import Path

    from snakepit._sessions.memory.loss import MemoryLoss


class Session:
    """The caller's session."""

    __slots__ = ("epoch", "home", "id", "state")

    def __init__(self, port: StatePort, name: str, *, home: bool = True, epoch: int = 0) -> None:
        """Made by the SDK."""
        self.id: Final = name
        """Its id."""
        self.home: Final = home
        """Whether this worker is the session's home; False when the home was busy or is gone."""
        self.epoch: Final = epoch
        """Grows each time the session gets another home."""
        self.state: Final = State(port)
        """The small mapping that the host keeps for the session."""

    @property
    def memory(self) -> dict[Any, Any]:
        """A dict of live objects that outlives the worker: the host keeps checkpoints of it.

        Values can be anything that can be pickled, and changes in place count. Ask for the dict in
        each call: after a sleep or a move the session has another one. A Session that a hook or a
        resource has kept gives the current dict during that session's calls.

        A session's first use asks the host, and so raises in a call that is already cancelled. If a
        ``finally`` writes to the memory, ask for it before the ``try``.

        Assigning a generator, a lock, a file or the like raises a TypeError. Between two
        checkpoints, the first 16 other values with a new key or type get a trial pickle of 64 KiB
        too. That pickle is also loaded, which runs the code that restores it.

        Raises:
            UnimplementedError: the host doesn't keep the memory of sessions.
            Error: the checkpoint can't be loaded.
        """
        if type(self) is not Session and "memory" in getattr(self, "__dict__", ()):
            return vars(self)["memory"]  # type: ignore[no-any-return]  # a subclass's own
        port: Any = self.state._port  # noqa: SLF001  the SDK's own
        return port.stay().memory  # type: ignore[no-any-return]  # the port is a call

    @memory.setter
    def memory(self, value: dict[Any, Any]) -> None:
        if hasattr(self, "__dict__"):  # a released subclass may have an attribute of this name
            vars(self)["memory"] = value
        elif value is not self.memory:  # ``session.memory |= …`` assigns the same dict
            raise AttributeError("session.memory can't be replaced: use its clear and update")

    @property
    def folder(self) -> Path:
        """The session's own folder in a pool with ``worker_per_session``. Tools run in it.

        From the first use of the folder or the memory, its files are in the session's checkpoints.
        Ask for it in each call: after a sleep or a move it has another path.

        A checkpoint keeps files, folders and symbolic links, with their modes and times. Hard links
        come back as copies, and sockets and pipes are left out. Where a sandbox ignores changes of
        times, restored files get new times in the old order. ``take_loss().keys`` names what
        couldn't be read, or exceeded 100,000 entries or ``sandbox_folder_size``.

        ``setup`` runs when the files are in place, and the import before that.
        Keep the worker's own files in ``TMPDIR``, and open the adapter's files by
        ``Path(__file__).parent``.

        The constructor runs before the files come and once more after them, so it may start no
        thread. If ``setup`` raises, the call fails and the session's data is kept. If ``os.mkdir``
        or a ``CREATE TABLE`` of ``sqlite3`` has raised since its target exists, ``setup`` runs
        again without those steps, in a new worker if it has left a thread. Files that ``setup``
        changes are put back. If it may have moved data to another file, or has written to DuckDB,
        the calls fail instead, and the checkpoint is kept.

        If the import has read or looked for a file that a restore then brings, a call that would
        replace the file fails with ``internal``. Appending works, and so does replacing once the
        file has been read again or ``setup`` has changed it. The call replaces the file, and the
        log has an error, where the time of access can't tell of a read, if a call has removed or
        renamed the file, or if a forkserver's import has found that name in the host's folder. The
        import's listings, and what C code or another process reads there or writes, go unseen.

        ``shelve``'s ``sync()`` writes nothing on ``dbm.ndbm``, so close a shelf.

        Raises:
            UnimplementedError: the pool's workers are shared by its sessions.
            Error: as for memory.
        """
        if type(self) is not Session and "folder" in getattr(self, "__dict__", ()):
            return vars(self)["folder"]  # type: ignore[no-any-return]  # a subclass's own
        port: Any = self.state._port  # noqa: SLF001  the SDK's own
        folder: Path | None = port.stay().folder
        if folder is None:
            text = "a session has a folder only if it has a worker of its own"
            hint = "set the pool's knob worker_per_session, or use ctx.tempdir"
            raise errors.UnimplementedError(text, hint=hint)
        return folder

    @folder.setter
    def folder(self, value: Path) -> None:
        if not hasattr(self, "__dict__"):
            raise AttributeError("session.folder can't be replaced")
        vars(self)["folder"] = value  # a released subclass may have an attribute of this name

    def take_loss(self) -> MemoryLoss | None:
        """Gives what the memory has lost since a call last asked; None if nothing is lost.

        Raises:
            Error: as for memory.
        """
        port: Any = self.state._port  # noqa: SLF001  the SDK's own
        loss: MemoryLoss | None = port.stay().take_loss()
        return loss

    @property
    def fencing_token(self) -> int:
        """The epoch, for storage that refuses a token lower than the highest it has seen."""
        return self.epoch

    @override
    def __eq__(self, other: object) -> bool:
        return isinstance(other, Session) and other.id == self.id

    @override
    def __hash__(self) -> int:
        return hash(self.id)

    @override
    def __repr__(self) -> str:
        return f"Session({self.id!r}, home={self.home}, epoch={self.epoch})"
