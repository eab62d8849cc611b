"""A connection to the store's socket. proto/MEMORY.md has the protocol."""

from __future__ import annotations

import contextlib
import hashlib
import socket
import struct
from typing import TYPE_CHECKING, ClassVar, Final, Self, TypeVar

import msgspec

from snakepit import errors
from snakepit._sessions.memory import layout, restorefiles
from snakepit._sessions.memory.image import Image
from snakepit._sessions.memory.loss import MemoryLoss, combined

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from snakepit._sessions.memory.restorefiles import Restore
    from snakepit._sessions.memory.snapshot import Snapshot

T = TypeVar("T")

_ENTRY: Final = struct.Struct(">32sI")
_MAX_BLOCK: Final = _ENTRY.size << 20
_MAX_LEFT_OUT: Final = 32
# A struct timeval of 50 ms. With the kernel's timeout a chunk takes one system call; with Python's
# it takes a dozen, and each of them waits for the interpreter's lock.
_PATIENCE: Final = struct.pack("ll", 0, 50_000)
_NO_SIGPIPE: Final = getattr(socket, "MSG_NOSIGNAL", 0)


class StoreError(errors.UnavailableError):
    """The store has ended the connection, or can't be reached."""


class Connection:
    """Writes or reads one checkpoint."""

    through_host: ClassVar[Callable[[bytes], socket.socket] | None] = None
    """Is set in a worker that may not connect. It gives a connection that has shown a ticket."""

    def __init__(self, check: Callable[[], None]) -> None:
        """Takes a function that is called at least every 50 ms, and raises to stop the work."""
        self.check = check
        self.on_taken: Callable[[], None] = lambda: None
        """Is called once calls can't change the checkpoint any more."""
        self._socket: socket.socket  # is set by open
        self._is_open = False
        self._sizes: list[int] = []  # of the chunks that are still to be read, the next one last
        self._left = 0  # bytes of the chunk that is being read

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_raised: object) -> None:
        if not self._is_open:
            return
        with contextlib.suppress(OSError):  # a tool's forked child may have the descriptor too
            self._socket.shutdown(socket.SHUT_WR)
        self._socket.close()

    def fileno(self) -> int:
        """Gives the socket's descriptor."""
        return self._socket.fileno()

    def open(self, path: str, ticket: bytes) -> None:
        """Connects, and shows the ticket."""
        if Connection.through_host is not None:
            self._use(self._retry(Connection.through_host, ticket))
            return
        self._use(socket.socket(socket.AF_UNIX))
        self._retry(self._socket.connect, path)
        self._send(ticket)

    def _use(self, connection: socket.socket) -> None:
        self._socket, self._is_open = connection, True
        connection.settimeout(None)
        for option in (socket.SO_RCVTIMEO, socket.SO_SNDTIMEO):
            connection.setsockopt(socket.SOL_SOCKET, option, _PATIENCE)

    # Writing.

    def tell_taken(self) -> None:
        """Lets the session's calls go on."""
        self.on_taken()
        self._send(b"T")

    def write(self, snapshot: Snapshot) -> None:
        """Sends the list of chunks, and then the chunks that the store asks for."""
        chunks: list[Callable[[], bytes | memoryview]] = [
            chunk.toreadonly for chunk in snapshot.chunks()
        ]
        if snapshot.files is not None:
            chunks += snapshot.files.chunks()
        entries = []
        for read in chunks:
            self.check()
            chunk = read()
            entries.append(_ENTRY.pack(hashlib.sha256(chunk).digest(), len(chunk)))
        left_out = [(left.key, left.reason) for left in snapshot.left_out[:_MAX_LEFT_OUT]]
        blocks = layout.encode(snapshot.layout), b"".join(entries), msgspec.msgpack.encode(left_out)
        self._send(b"M" + b"".join(len(block).to_bytes(4) + block for block in blocks))
        for read, is_wanted in zip(chunks, self._take(len(chunks)), strict=True):
            if is_wanted:
                self._send(read())

    def _send(self, data: bytes | memoryview) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[self._retry(self._socket.send, rest, _NO_SIGPIPE) :]

    # Reading.

    def read(self, folder: Path | None = None, restore: Restore = restorefiles.restore) -> Image:
        """Reads a checkpoint, and writes its files into the session's folder."""
        self._expect(b"M")
        found = layout.decode(self._block())
        self._sizes = [size for _, size in _ENTRY.iter_unpack(self._block())][::-1]
        if sum(self._sizes) != found.size():
            raise errors.make("protocol", "the checkpoint's chunks don't fit its layout")
        image = Image(found, self._fill_from_chunks)
        if found.files is msgspec.UNSET:
            return image
        index_size, size = found.files
        if folder is not None:
            image.has_file_times = restore(folder, index_size, self._fill_from_chunks)
        elif size:  # the pool has no worker_per_session any more
            found.loss = combined(found.loss, MemoryLoss(keys=("./",)))
        return image

    def _fill_from_chunks(self, place: memoryview) -> None:
        while place:
            if not self._left:
                self._expect(b"C")
                self._left = self._sizes.pop()
            size = min(self._left, len(place))
            self._fill(place[:size])
            self._left -= size
            place = place[size:]

    def _expect(self, wanted: bytes) -> None:
        got = self._take(1)
        if got == b"E":
            why = self._block().decode(errors="replace")
            text = f"the checkpoint of the session's memory can't be read: {why}"
            hint = "the checkpoint is kept; call again later, or close the session to begin anew"
            raise errors.InternalError(text, hint=hint)
        if got != wanted:
            raise errors.make("protocol", f"the store has sent {bytes(got)!r} for {wanted!r}")

    def _block(self) -> bytearray:
        size = int.from_bytes(self._take(4))
        if size > _MAX_BLOCK:
            raise errors.make("protocol", f"the store has sent a block of {size} bytes")
        return self._take(size)

    def _take(self, size: int) -> bytearray:
        data = bytearray(size)
        self._fill(memoryview(data))
        return data

    def _fill(self, place: memoryview) -> None:
        while place:
            size = self._retry(self._socket.recv_into, place, 0, socket.MSG_WAITALL)
            if not size:
                raise StoreError("the store of checkpoints has closed the connection")
            place = place[size:]

    def _retry(self, operation: Callable[..., T], *arguments: object) -> T:
        while True:
            self.check()
            try:
                return operation(*arguments)
            except BlockingIOError:
                continue
            except (ConnectionError, FileNotFoundError, PermissionError, TimeoutError) as e:
                text = f"the connection to the store of checkpoints has failed: {e}"
                raise StoreError(text) from None
