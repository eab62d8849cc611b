"""The layout of a checkpoint, which says what its chunks are.

A checkpoint is one pickle of protocol 5 with its out-of-band buffers. The pickle holds a pair: an
empty Memory, which values may refer to, and a plain dict with the items. The shapes of the
objects' classes follow them.

A worker cuts the chunks from these parts, in this order, and begins a new chunk with each part:

1. the pickle without its payloads, which are its large bytes and texts;
2. each payload;
3. each buffer;
4. what on_session_save has returned, if the session waits for its on_session_restore;
5. in format 2, the list of what the session's folder holds, its small files together, and each of
   its large files.

So a change of one part never shifts the chunks of another. A host that applies a patch may cut
its changed bytes otherwise.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import msgspec

from snakepit import errors
from snakepit._sessions.memory.loss import MemoryLoss  # noqa: TC001  msgspec reads the hint

if TYPE_CHECKING:
    from collections.abc import Sized

FORMAT: Final = 1
FORMAT_WITH_FILES: Final = 2

MIN_PART: Final = 64 << 10
"""A smaller payload or buffer stays in the pickle."""
MAX_CHUNK: Final = 1 << 20
_MAX_LAYOUT: Final = 4 << 20


class _Numbered(msgspec.Struct):
    format: int


class Saved(msgspec.Struct):
    """What on_session_save has returned. A copy of the session doesn't get it."""

    session: str
    data: bytes


class Layout(_Numbered):
    """The sizes of a checkpoint's parts, in bytes."""

    pickle: int
    payloads: list[tuple[int, int]]
    """For each payload its offset in the first part, and its size."""
    buffers: list[int]
    loss: MemoryLoss | None
    """What no call has taken yet, and the keys that this checkpoint lacks."""
    saved_by: str | None = None
    """The session of the last part; None without that part."""
    saved: int = 0
    files: tuple[int, int] | msgspec.UnsetType = msgspec.UNSET
    """The sizes of the list of files, and of all files."""
    places: list[int] | msgspec.UnsetType = msgspec.UNSET
    """The places of the keys in the order in which their values are pickled. It's only a hint."""
    has_hook_data: bool | msgspec.UnsetType = msgspec.UNSET
    """The session's hooks keep data, whether or not this checkpoint has it."""

    def size(self) -> int:
        """Gives the bytes of all parts."""
        files = 0 if self.files is msgspec.UNSET else sum(self.files)
        return self.whole_pickle() + sum(self.buffers) + self.saved + files

    def whole_pickle(self) -> int:
        """Gives the bytes of the pickle with its payloads."""
        return self.pickle + sum(size for _, size in self.payloads)


def is_payload(data: Sized, *, after: bytes | bytearray) -> bool:
    """Tells a pickler's write of a payload from a frame: what it comes after ends with its size."""
    size = len(data)
    if size < MIN_PART:
        return False
    as_long = size.to_bytes(8, "little")
    return after.endswith((as_long, as_long[:4]))


def encode(layout: Layout) -> bytes:
    """Encodes a layout.

    Raises:
        PayloadTooLargeError: it has too many parts.
    """
    data = msgspec.msgpack.encode(layout)
    if len(data) > _MAX_LAYOUT:
        count = len(layout.payloads) + len(layout.buffers)
        text = f"the memory has {count} arrays and texts of 64 KiB or more, too many to be listed"
        raise errors.PayloadTooLargeError(text, hint="join them into fewer, larger ones")
    return data


def decode(data: bytes | bytearray) -> Layout:
    """Decodes a layout.

    Raises:
        InvalidError: another SDK has written it.
    """
    try:
        number = msgspec.msgpack.decode(data, type=_Numbered).format
        if number in (FORMAT, FORMAT_WITH_FILES):
            return msgspec.msgpack.decode(data, type=Layout)
        why = f"it has format {number}, and this SDK reads formats up to {FORMAT_WITH_FILES}"
    except (msgspec.DecodeError, UnicodeDecodeError) as e:
        why = f"its layout isn't one of the Python SDK ({e})"
    text = f"the checkpoint of the session's memory can't be read: {why}"
    hint = "the checkpoint is kept; run the pool with the SDK that has written it, or a later one"
    raise errors.make("version_mismatch", text, hint=hint)
