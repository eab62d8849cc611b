"""Keeps track of whether a session with a memory waits for its on_session_restore.

Its host knows that too, but a later host takes the sessions of a worker for restored.
For a session without a memory, Departures has that knowledge.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from snakepit._api.context import Context
    from snakepit._sessions.departures import Departure, Departures
    from snakepit._sessions.memory.stay import Stay


class Restoring:
    """The part that one run of a hook has in that."""

    def __init__(self, ctx: Context, *, is_inherited: bool) -> None:
        """Finds the session's dict. With is_inherited, the host vouches that it's current."""
        call: Any = ctx._port  # noqa: SLF001  the SDK's own
        self._stay: Stay | None = call.stays.get(call.request.session)
        self._session: str = call.request.session
        self._epoch: int = call.request.epoch
        if self._stay is not None and is_inherited:
            self._stay.held_epoch = self._epoch
        # Under another epoch, the dict may be that of an earlier session with the same id.
        is_current = self._stay is not None and self._stay.held_epoch == self._epoch
        self._current = self._stay if is_current else None
        self._departures: Departures = call.departures
        self._departure: Departure | None = None
        if self._current is None:
            self._departure = self._departures.find(self._session)

    def is_due(self) -> bool:
        """Tells that the adapter has nothing of the session, which it could save or close."""
        if self._departure is not None:
            return self._departure.has_left
        return self._current is not None and self._current.awaits_restore

    def saved(self) -> bytes | None:
        """Gives what on_session_save has returned before the session's sleep or move."""
        if self._departure is not None:
            return self._departure.saved_for(self._epoch)
        if self._current is None:
            return None
        kept = self._current.newly_saved or self._current.saved
        if kept is None and self._current.restored_epoch == self._epoch:
            kept = self._current.restored_with  # the host has missed the hook's success
        return None if kept is None else kept.data

    def note_left(self, saved: bytes | None) -> None:
        """Records that the adapter lets the session go with these bytes. The dict may stay."""
        if self._stay is None or self._departure is not None:
            self._departures.note_left(self._session, self._epoch)
        if self._stay is not None:
            self._stay.awaits_restore = True
        # After a move to another node, the bytes have come with the last checkpoint instead.
        if self._current is not None and saved is not None:
            self._current.keep_saved(self._session, saved)

    def note_ended(self) -> None:
        """Records that the session is closed for good."""
        self._departures.note_unknown(self._session)

    def note_arriving(self, saved: bytes | None) -> None:
        """Records that the open or restore hook begins, with these bytes from the host."""
        self._departure = None
        self._departures.forget(self._session)
        if self._stay is None:
            self._departures.note_arriving(self._session, self._epoch, saved)

    def begin_restore(self, from_host: bytes | None) -> bytes | None:
        """Gives the bytes for the restore hook. None is a loss if the hooks have kept data."""
        saved = self.saved() if from_host is None else from_host
        if self._current is None:
            return saved
        if saved is not None:
            self._current.has_hook_data = bool(saved)
        elif self._current.has_hook_data:
            self._current.note_unknown_loss()
        return saved

    def note_saving(self) -> None:
        """Records that the save hook runs, which outdates all earlier bytes."""
        if self._stay is None:
            self._departures.note_saved(self._session, self._epoch, None)
        else:
            self._stay.newly_saved = self._stay.restored_with = None

    def note_saved(self, saved: bytes | None) -> None:
        """Records the save hook's result. A session with a dict notes only whether there is one."""
        if self._stay is None:
            self._departures.note_saved(self._session, self._epoch, saved)
        else:
            self._stay.has_hook_data = bool(saved)

    def note_restored(self) -> None:
        """Records the hook's success. Only a repeat of that hook gets the saved bytes again."""
        self._departures.forget(self._session)
        if self._stay is not None:
            self._stay.restored_epoch = self._epoch
            self._stay.awaits_restore = False
        stay = self._current
        if stay is not None:
            stay.restored_with = stay.newly_saved or stay.saved or stay.restored_with
            stay.saved = stay.newly_saved = None
