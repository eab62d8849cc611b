"""What a session's memory has lost."""

# The annotations aren't postponed: the class's module is snakepit, which lacks their names.

from dataclasses import dataclass
from datetime import datetime
from typing import Final

MAX_KEYS: Final = 1000


@dataclass(frozen=True, slots=True)
class MemoryLoss:
    """What ``session.memory`` lacks, because it was restored from a checkpoint."""

    calls: int = 0
    """So many calls had ended since the checkpoint. Their changes to the memory are gone."""
    is_exact: bool = True
    """False: more than ``calls`` may be lost.

    The host that counted them was lost too, and the session is local or had a call in its last 30
    seconds. Or a hook or a resource's end by which the session left its worker failed, ran out of
    time, was skipped, or died before a checkpoint had its work. Or on_session_restore got None,
    although the session's last on_session_save had returned bytes.
    """
    state_is_newer: bool = False
    """``session.state`` has changes that were made after the checkpoint, or without one."""
    keys: tuple[str, ...] = ()
    """At most 1,000 keys that couldn't be pickled; the repr of a key that isn't a str.

    A name that begins with ``./`` is that of a file or folder in ``session.folder``.
    """
    checkpoint_at: datetime | None = None
    """When the checkpoint before the first lost call was taken.

    It's None if there was no checkpoint, or if only keys are lost.
    """


MemoryLoss.__module__ = "snakepit"  # adapters' pickles have this name


def combined(earlier: MemoryLoss | None, later: MemoryLoss | None) -> MemoryLoss | None:
    """Adds a loss to one that no call has taken."""
    if earlier is None or later is None:
        return earlier or later
    has_only_keys = earlier == MemoryLoss(keys=earlier.keys)
    return MemoryLoss(
        calls=earlier.calls + later.calls,
        is_exact=earlier.is_exact and later.is_exact,
        state_is_newer=earlier.state_is_newer or later.state_is_newer,
        keys=tuple(dict.fromkeys(earlier.keys + later.keys))[:MAX_KEYS],
        checkpoint_at=later.checkpoint_at if has_only_keys else earlier.checkpoint_at,
    )
