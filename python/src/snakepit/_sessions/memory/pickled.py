"""A pickled memory, as parts and as chunks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit import errors
from snakepit._sessions.memory.layout import FORMAT_WITH_FILES
from snakepit._sessions.memory.loss import MAX_KEYS, MemoryLoss, combined

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._sessions.memory.digests import Chunk
    from snakepit._sessions.memory.files import Files
    from snakepit._sessions.memory.layout import Layout

# Copying so many bytes takes about as long as a fork.
MAX_COPY: Final = 8 << 20


@dataclass(frozen=True, slots=True)
class LeftOut:
    """A key that can't be pickled."""

    key: str
    reason: str
    kind: type[Exception]
    is_needed: bool = False
    """The last checkpoint has a value for it, and the host would let this one replace that."""


@dataclass(slots=True)
class Snapshot:
    """A pickled memory."""

    layout: Layout
    parts: list[bytes | bytearray | memoryview]
    """A memoryview shows an object of the adapter, which calls can change."""
    left_out: list[LeftOut]
    files: Files | None = None

    def add_files(self, files: Files) -> None:
        """Adds the session's folder."""
        self.files = files
        self.layout.format = FORMAT_WITH_FILES
        self.layout.files = len(files.index), files.size
        if files.left_out:
            lost = MemoryLoss(keys=tuple(files.left_out[:MAX_KEYS]))
            self.layout.loss = combined(self.layout.loss, lost)

    def refuse_loss(self) -> None:
        """Keeps a checkpoint from replacing a good value by nothing.

        Raises:
            InvalidResultError: it would.
        """
        needed = [f"{left.key} ({left.reason})" for left in self.left_out if left.is_needed]
        if needed:
            text = f"these keys of the memory can't be pickled any more: {', '.join(needed[:8])}"
            hint = "the last checkpoint is kept, until a call has replaced or removed these values"
            raise errors.InvalidResultError(text, hint=hint)

    def changeable_size(self) -> int:
        """Counts the bytes of the parts that calls can change."""
        return sum(len(part) for part in self.parts if isinstance(part, memoryview))

    def freeze(self, can_change: Callable[[memoryview], bool] = lambda _: True) -> bool:
        """Copies the parts that calls can change; False if those are too large for that."""
        views = {
            i: part
            for i, part in enumerate(self.parts)
            if isinstance(part, memoryview) and can_change(part)
        }
        if sum(map(len, views.values())) > MAX_COPY:
            return False
        for i, view in views.items():
            self.parts[i] = bytes(view)
        return True


class Cut(msgspec.Struct):
    """A checkpoint as chunks with their digests."""

    snapshot: Snapshot
    layout: bytes
    chunks: list[Chunk]
    is_unread: bool
    files: dict[bytes, bytes] = {}
