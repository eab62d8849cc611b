"""A session's dict in one worker."""

from __future__ import annotations

import threading
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from snakepit._sessions.memory.costs import Costs
from snakepit._sessions.memory.keyorder import KeyOrder
from snakepit._sessions.memory.layout import Saved
from snakepit._sessions.memory.loss import MemoryLoss, combined
from snakepit._sessions.memory.memory import Memory, renew_trials
from snakepit._sessions.memory.tracker import Tracker
from snakepit._sessions.pickling import failures

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

    from snakepit._sessions.memory.askers import Askers
    from snakepit._sessions.memory.files import Files

_MAX_WITHHELD: Final = 64


@dataclass(slots=True, eq=False)
class Stay:
    """A dict, and what the worker knows about it."""

    number: int = 0
    """The host's number for the dict; 0 for a dict that isn't kept."""
    memory: Memory = field(default_factory=Memory)
    loss: MemoryLoss | None = None
    saved: Saved | None = None
    """What was loaded with the dict. Each checkpoint has it until on_session_restore has had it."""
    newly_saved: Saved | None = None
    """What the host has sent for the latest checkpoint. A session may come back to this dict."""
    has_hook_data: bool = False
    """The last on_session_save has returned bytes, so a restore without any is a loss."""
    awaits_restore: bool = False
    """The adapter has an on_session_restore, which must run before the session's next call."""
    size: int | None = None
    """The bytes of its last checkpoint."""
    epoch: int | None = None
    """Calls with this epoch use the dict without asking; None until the host has recorded it."""
    held_epoch: int | None = None
    """The last such epoch. It stays while a load asks the host again."""
    restored_epoch: int | None = None
    """The epoch of the last on_session_restore that has succeeded."""
    restored_with: Saved | None = None
    """What that hook has got. It stays true until a call or a save hook runs."""
    is_sync: bool = False
    """The host holds each result until a checkpoint has its call."""
    max_patch: int = 0
    """The bytes of the largest patch that the host takes."""
    attaches: bool = False
    """The host takes a patch with a call's result."""
    tracker: Tracker = field(default_factory=Tracker)
    key_order: KeyOrder = field(default_factory=KeyOrder)
    costs: Costs = field(default_factory=Costs)
    freezes_due: int = 0
    """A thread has changed the dict during an upload, so so many next checkpoints freeze it."""
    askers: Askers | None = None
    """The calls that have asked for the dict; None if the host takes every call for one."""
    withheld_calls: list[str] = field(default_factory=list[str])
    """The ids of the calls of which the host says that their callers get no result."""
    is_plain: bool = True
    """No checkpoint has met a value that the module plain can't pickle."""
    is_deep: bool = False
    """A checkpoint has met more links than a pickler can follow."""
    stored_keys: frozenset[object] = frozenset()
    """The keys that a checkpoint has had, and that have been in the dict ever since."""
    is_slow: bool = False
    """Its last pickle took too long for the worker's own process."""
    can_pickle_in_child: bool = True
    can_fork: bool = True
    folder: Path | None = None
    """The session's own folder, whose files are in its checkpoints."""
    files: Files | None = None
    """What that folder holds, while a checkpoint is taken."""
    calls_await_files: bool = False
    """A call has changed a large file during the last checkpoint, so the next holds calls up."""
    last_save: tuple[int, float] = (0, 0.0)
    """The host's number for its last checkpoint, and when that began on the monotonic clock."""
    last_attached: tuple[int, float] = (0, 0.0)
    """The serial of the last checkpoint that went with a result, and when that call had ended."""
    stored_until: float = field(default_factory=time.monotonic)
    """A call that has ended before this time has left no change that only the dict has."""
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def __post_init__(self) -> None:
        self.stored_keys = frozenset(self.memory)

    def note_pickled(self, keys: Collection[object], left_out: Collection[str]) -> None:
        """Takes the dict's keys at a checkpoint, and the names of those that it lacks."""
        if left_out:
            keys = [k for k in keys if k in self.stored_keys or failures.name_of(k) not in left_out]
        self.stored_keys = frozenset(keys)

    def begin_checkpoint(self, saved: Saved | None, *, is_unused: bool) -> None:
        """Takes what the host has of on_session_save. It may be repeated."""
        renew_trials(self.memory)
        if not is_unused:
            self.restored_with = None
        if saved is not None:
            self.newly_saved, self.has_hook_data = saved, bool(saved.data)
        elif not self.awaits_restore:  # a later host lacks the bytes that the hook is to get
            self.newly_saved = self.restored_with

    def keep_saved(self, session: str, data: bytes) -> None:
        """Keeps what on_session_save has just returned, in the place of earlier bytes."""
        self.newly_saved = Saved(session, bytes(data))

    def note_withheld(self, call: str) -> None:
        """Adds to withheld_calls, which only a Keeper empties."""
        if len(self.withheld_calls) < _MAX_WITHHELD:
            self.withheld_calls.append(call)

    def note_unknown_loss(self) -> None:
        """Records that the dict may lack something that no call has done."""
        with self._lock:
            self.loss = combined(self.loss, MemoryLoss(is_exact=False))

    def take_loss(self) -> MemoryLoss | None:
        """Gives the loss to one of the calls that ask."""
        if self.loss is None:
            return None
        with self._lock:
            loss, self.loss = self.loss, None
        return loss
