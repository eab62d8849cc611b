"""A session's memory as a host keeps it; for the test harness."""

from __future__ import annotations

import io
import secrets
import shutil
import tempfile
import time
import weakref
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from snakepit import errors
from snakepit._sessions.memory import layout, snapshot
from snakepit._sessions.memory.askers import Read
from snakepit._sessions.memory.image import Image
from snakepit._sessions.memory.memory import renew_trials

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._sessions.memory.stay import Stay


@dataclass(slots=True, weakref_slot=True)
class MemoryRecord:
    """One session's last checkpoint. All harnesses that have the session share it."""

    stay: int = 0
    """That of the current dict; 0 while the session has never used its memory."""
    calls: int = 0
    """How many calls have ended since the checkpoint."""
    state_version: int = 0
    taken_at: float | None = None
    data: bytes = b""
    """The layout as a block, and the chunks. It serves as the ticket."""
    _folder: Path | None = None

    def folder(self) -> Path:
        """Gives the session's folder, which ends with this record. No kill takes its files back."""
        if self._folder is None:
            self._folder = Path(tempfile.mkdtemp(prefix="snakepit-session-"))
            weakref.finalize(self, shutil.rmtree, self._folder, ignore_errors=True)
        return self._folder

    def open(self, stay: int, state_version: int) -> dict[str, object]:
        """Answers as the host's tool snakepit.memory.open does."""
        if stay and stay == self.stay:
            return {"stay": stay}
        loss = {
            "calls": self.calls,
            "state_is_newer": state_version != self.state_version,
            "checkpoint_at": self.taken_at,
        }
        number = 1 + secrets.randbits(62)
        return {"stay": number, "ticket": self.data, "loss": loss if self.calls else None}

    def count_call(self) -> None:
        """Notes the end of a call."""
        if self.stay:
            self.calls += 1

    def save(self, stay: Stay, state_version: int) -> dict[str, str]:
        """Takes a checkpoint, and gives the keys that it lacks with their reasons.

        Such a checkpoint doesn't replace the last one with sync, or if that has one of these keys.
        """
        renew_trials(stay.memory)
        taken = snapshot.take(stay, check=lambda: None)
        left_out = {left.key: left.reason for left in taken.left_out}
        if left_out and stay.is_sync:
            return left_out
        if any(left.is_needed for left in taken.left_out):
            return left_out
        encoded = layout.encode(taken.layout)
        self.data = b"".join((len(encoded).to_bytes(4), encoded, *taken.parts))
        self.calls, self.state_version, self.taken_at = 0, state_version, time.time()
        stay.size = taken.layout.size()
        return left_out

    def save_for_answer(self, stay: Stay, state_version: int) -> errors.Error | None:
        """Takes the checkpoint of a sync call, and gives the error that a host would.

        Beside another call that has asked for the memory, it leaves the checkpoint to that call.
        """
        try:
            with Read(stay.askers) as is_free:
                left_out = self.save(stay, state_version) if is_free else {}
        except Exception as e:  # noqa: BLE001  a value's own code may raise anything
            text = f"the tool has run, but the session's memory isn't stored: {e!r}"
            return _after_run(errors.ToolFailedError(text))
        if not left_out:
            return None
        keys = ", ".join(f"{key} ({reason})" for key, reason in left_out.items())
        text = f"the tool has run, but these keys of the session's memory can't be pickled: {keys}"
        return _after_run(errors.make("invalid_result", text))


def with_error_of_tool(unstored: errors.Error, error: errors.Error | None) -> errors.Error:
    """Gives the error that a host does if a checkpoint fails, and perhaps its tool too."""
    if error is None:
        return unstored
    if error.reason in ("deadline", "cancelled"):
        return error
    text = f"{unstored.message}; the tool has failed too: {error.message}"
    return _after_run(errors.make(unstored.reason, text))


def _after_run(error: errors.Error) -> errors.Error:
    error.may_have_run = error.ran = True
    return error


def read(_socket: str, ticket: bytes, _check: Callable[[], None]) -> Image:
    """Reads a checkpoint from the ticket that MemoryRecord.open has given."""
    source = io.BytesIO(ticket)
    size = int.from_bytes(source.read(4))
    return Image(layout.decode(source.read(size)), source.readinto)
