"""Compares a checkpoint with the last one, and gives it as a patch or writes it to the store."""

from __future__ import annotations

import socket
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit._interpreter import messages
from snakepit._interpreter.confined import checkpoints, openfiles
from snakepit._interpreter.plain import cut
from snakepit._sessions.memory import snapshot
from snakepit._sessions.memory.digests import Baseline
from snakepit._sessions.memory.files import Files
from snakepit._sessions.memory.stay import Stay

if TYPE_CHECKING:
    from pathlib import Path

    from snakepit._interpreter.confined.channel import Channel
    from snakepit._interpreter.confined.packing import Packed
    from snakepit._sessions.memory.filestamps import Writers

_decode_baseline: Final = msgspec.msgpack.Decoder(Baseline).decode


class ToStore:
    """One checkpoint for the host."""

    def __init__(
        self, request: messages.Save, channel: Channel, folder: Path, writers: Writers
    ) -> None:
        """Lists the files, and lets the calls go on unless they wait anyway."""
        self._request = request
        self._channel = channel
        self._store: checkpoints.Store | None = None
        self._last = _baseline_in(channel.receive())
        channel.send(messages.Ready())
        known = {} if request.reads_all else self._last.files
        self._files = Files(folder, channel.exit_if_given_up, known, writers)
        is_frozen = request.freezes_files and self._files.freeze(openfiles.mapped_inodes)
        if is_frozen and not request.calls_wait:
            self._opened_store().tell_taken()

    def send(self, packed: Packed) -> messages.Saved:
        """Gives the answer for the worker."""
        request, check = self._request, self._channel.exit_if_given_up
        stay = Stay(memory=checkpoints.memory_of(packed), files=self._files)
        tracker = stay.tracker
        tracker.baseline = self._last
        chunks = tracker.cut(snapshot.take(stay, check), check, watches=False)
        base = self._last.serial if request.base else 0
        taken = tracker.patch(chunks, base, request.max_patch, check)
        taken = taken or tracker.upload(chunks, self._opened_store())
        return messages.Saved(
            baseline=checkpoints.encode_baseline(tracker.baseline, self._last, packed),
            patch=taken.patch if taken.is_patch else None,
            needs_base=bool(taken.base),
            is_partial=packed.is_partial,
            is_unread=taken.is_unread,
            has_lost_packer=packed.has_lost_packer,
            largest=self._largest(packed) if request.names_largest else None,
            slowest=(cut(packed.slowest[0], 256), packed.slowest[1]),
        )

    def _opened_store(self) -> checkpoints.Store:
        if self._store is None:
            self._channel.send(messages.NeedsStore())
            self._store = checkpoints.Store(
                socket.socket(fileno=self._channel.receive_descriptor())
            )
        return self._store

    def _largest(self, packed: Packed) -> messages.Largest:
        (variable, size), (file, size_of_file) = packed.largest, self._files.largest()
        if size_of_file > size:
            return "file", cut(file, 256), size_of_file
        return "variable", cut(variable, 256), size


def _baseline_in(message: messages.Order | None) -> Baseline:
    """Gives an empty one if the worker has none, or a cell has made up the last answer."""
    try:
        return _decode_baseline(message.data if isinstance(message, messages.Baseline) else b"")
    except msgspec.DecodeError:
        return Baseline()
