"""Follows the checkpoints of one dict, so that each costs what has changed since the last."""

from __future__ import annotations

import itertools
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit._sessions.memory import layout, patch
from snakepit._sessions.memory.digests import Baseline, Chunk
from snakepit._sessions.memory.layout import MAX_CHUNK
from snakepit._sessions.memory.pickled import Cut
from snakepit._sessions.memory.watch import Watch

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._sessions.memory.digests import Known
    from snakepit._sessions.memory.pickled import Snapshot
    from snakepit._sessions.memory.store import Connection

_NOTHING: Final = Baseline()


class Taken(msgspec.Struct, omit_defaults=True):
    """What the host is told of a checkpoint. proto/MEMORY.md explains the fields."""

    serial: int = 0
    is_patch: bool = False
    base: int = 0
    patch: bytes = b""
    is_partial: bool = False
    is_unread: bool = False
    is_in_use: bool = False
    microseconds: int = 0


class Tracker:
    """Has the baseline of a dict. Two checkpoints may use it at once; the host then takes one."""

    def __init__(self) -> None:
        self.baseline = _NOTHING
        self._serials = itertools.count(1)
        self._watch: Watch | None = None

    def note(
        self, encoded_layout: bytes, chunks: list[Known], files: dict[bytes, bytes] | None = None
    ) -> int:
        """Takes a checkpoint that was loaded or sent as the baseline, and gives its serial."""
        serial = next(self._serials)
        self.baseline = Baseline(serial, encoded_layout, chunks, files or {})
        return serial

    def cut(
        self,
        taken: Snapshot,
        check: Callable[[], None],
        *,
        watches: bool = True,
        reads_all: bool = False,
    ) -> Cut:
        """Cuts the parts into chunks. Those of the files follow them.

        The cuts are at fixed offsets. So a change in place makes few new chunks, and removing an
        array's first row makes all of that array's chunks new.

        Args:
            taken: the checkpoint.
            check: raises to stop the work.
            watches: the large parts are the adapter's own, and the kernel may watch them.
            reads_all: the kernel's word that they are unchanged doesn't count this time.
        """
        taken.refuse_loss()
        watch, chunks = Watch(check, reads_all=reads_all), list[Chunk]()
        for part in taken.parts:
            view = memoryview(part)
            pieces = [view[at : at + MAX_CHUNK] for at in range(0, len(view), MAX_CHUNK)]
            is_pickle = type(part) is bytearray  # it has a new address each time
            digests = watch.digests(view) if watches and not is_pickle else watch.read(view)
            chunks += map(Chunk, map(len, pieces), digests, [piece.tobytes for piece in pieces])
        watch.end()
        self._watch = watch
        cut = Cut(taken, layout.encode(taken.layout), chunks, watch.has_skipped)
        if taken.files is not None:
            chunks += taken.files.chunks(check)
            cut.files, cut.is_unread = taken.files.digests, cut.is_unread or taken.files.has_skipped
        return cut

    def patch(self, cut: Cut, base: int, most: int, check: Callable[[], None]) -> Taken | None:
        """Gives a checkpoint as a patch of at most so many bytes, if it lacks no key and fits.

        Args:
            cut: the checkpoint.
            base: the serial of the host's last checkpoint.
            most: what the host takes.
            check: raises to stop the work.
        """
        last = self.baseline
        if last.serial != base:
            last = _NOTHING
        made = None
        if most and not cut.snapshot.left_out:
            made = patch.make(last, cut.layout, cut.chunks, most, check)
        if made is None:
            return None
        serial, base = self.note(cut.layout, made.chunks, cut.files), base if made.needs_base else 0
        return Taken(serial, is_patch=True, base=base, patch=made.data, is_unread=cut.is_unread)

    def upload(self, cut: Cut, store: Connection) -> Taken:
        """Writes a checkpoint to an open connection."""
        chunks = store.write(cut, self.baseline.chunks)
        return Taken(self.note(cut.layout, chunks, cut.files), is_unread=cut.is_unread)
