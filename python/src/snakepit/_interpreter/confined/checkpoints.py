"""The forms in which variables and files reach the store or another kernel, and come back."""

from __future__ import annotations

import os
import pickle
import socket
from bisect import bisect_left
from dataclasses import dataclass
from itertools import accumulate
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit import errors
from snakepit._interpreter import messages
from snakepit._interpreter.confined import packing
from snakepit._interpreter.confined.blame import Blame
from snakepit._interpreter.confined.packing import Packed
from snakepit._sessions.memory.digests import Baseline
from snakepit._sessions.memory.image import allocate
from snakepit._sessions.memory.memory import Memory
from snakepit._sessions.memory.store import Connection

if TYPE_CHECKING:
    import io
    from pathlib import Path

    from snakepit._interpreter.confined.reimports import Reimports
    from snakepit._interpreter.confined.workspace import Workspace
    from snakepit._sessions.memory.digests import Known

# The one key of the checkpoint's memory. A later format gets another key.
_KEY: Final = "builtin:interpreter 1"
_LOST_FILES: Final = (
    "The files in not_kept, and maybe more, couldn't be read "
    "or didn't fit into sandbox_folder_size."
)
_NEW_TIMES: Final = (
    "Files have new times of modification, which are in the order of their old ones."
)
# A baseline goes to the worker and back at each checkpoint, so it has the blocks of at most so many
# bytes: of the pickle, which takes far longer to make than that, and of the arrays and files.
_BLOCKS_OF_PICKLE: Final = 256 << 20
_OTHER_BLOCKS: Final = 8 << 20


class Store(Connection):
    """A connection that the worker has opened."""

    def __init__(self, link: socket.socket) -> None:
        """Takes its socket."""
        super().__init__(_go_on)
        self._use(link)


def memory_of(packed: Packed) -> Memory:
    """Gives the dict that the store has."""
    parts = [list(map(pickle.PickleBuffer, p)) for p in (packed.pieces, packed.buffers)]
    return Memory({_KEY: (packed.header, *parts)})


def encode_baseline(baseline: Baseline, before: Baseline, packed: Packed) -> bytes:
    """Leaves out the blocks of the chunks that are least likely to change."""
    pickled = len(packed.header) + sum(memoryview(piece).nbytes for piece in packed.pieces)
    starts = accumulate((known.size for known in baseline.chunks), initial=0)
    count = bisect_left(list(starts), pickled)
    _keep_first_blocks(baseline.chunks[:count], _BLOCKS_OF_PICKLE)
    old = {known.digest for known in before.chunks}
    others = [known for known in baseline.chunks[count:] if known.blocks]
    changed = [known for known in others if known.digest not in old]
    # An upload gives blocks to its first chunks, so the later ones have theirs from a change.
    same = [known for known in reversed(others) if known.digest in old]
    by_size = attrgetter("size")  # a file that grows ends in a short chunk
    _keep_first_blocks(sorted(changed, key=by_size) + sorted(same, key=by_size), _OTHER_BLOCKS)
    return msgspec.msgpack.encode(baseline)


def _keep_first_blocks(chunks: list[Known], room: int) -> None:
    for known in chunks:
        room -= known.size
        if room < 0:
            known.blocks, known.anchors = [], b""


def send_to_kernel(packed: Packed, link: socket.socket) -> None:
    """Writes what read takes from another kernel."""
    for parts in ([packed.header], packed.pieces, packed.buffers):
        link.sendall(len(parts).to_bytes(8))
        for part in parts:
            link.sendall(len(part).to_bytes(8))
            link.sendall(part)


@dataclass(slots=True)
class Arrival:
    """Variables that have been read, and not unpickled yet."""

    packed: Packed
    lost_files: list[str]
    blame: Blame
    has_file_times: bool = True

    def unpack(
        self, workspace: Workspace, reimports: Reimports, *, gives_up: bool
    ) -> messages.News:
        """Fills an empty workspace."""
        news = packing.unpack(self.packed, workspace, self.blame, reimports, gives_up=gives_up)
        if self.lost_files:
            news.add(messages.News(not_kept=self.lost_files, explanations=[_LOST_FILES]))
        if not self.has_file_times:
            news.add(messages.News(explanations=[_NEW_TIMES]))
        return news


def read(request: messages.Read, fd: int, folder: Path) -> tuple[Arrival, bytes]:
    """Reads the variables, and writes the files if the request asks for that.

    Returns:
        The variables, and the encoded baseline of a checkpoint from the store.
    """
    with socket.socket(fileno=os.dup(fd)) as link:
        if request.from_kernel:
            with link.makefile("rb") as file:
                (header,), pieces, buffers = (_read_parts(file) for _ in range(3))
            return Arrival(Packed(header, pieces, buffers), [], Blame()), b""
        image = Store(link).read(folder if request.with_files else None)
    try:
        packed = Packed(*image.unpickle()[_KEY])
    except Exception:  # noqa: BLE001  another adapter's classes are missing here
        text = "another adapter, or a later interpreter, has written the session's checkpoint"
        raise errors.make("version_mismatch", text, hint="close the session") from None
    loss = image.layout.loss
    lost_files = list(loss.keys) if loss and request.with_files else []
    baseline = encode_baseline(Baseline(1, *image.as_read), Baseline(), packed)
    return Arrival(packed, lost_files, Blame(), image.has_file_times), baseline


def _read_parts(file: io.BufferedReader) -> list[Any]:
    parts = []
    for _ in range(int.from_bytes(_fill(file, bytearray(8)))):
        size = int.from_bytes(_fill(file, bytearray(8)))
        parts.append(_fill(file, allocate(size)))
    return parts


def _fill(file: io.BufferedReader, place: Any) -> Any:
    if file.readinto(place) != len(place):
        raise EOFError("the last kernel's variables are cut short")
    return place


def _go_on() -> None:
    """The worker stops a checkpoint by ending its connection."""
