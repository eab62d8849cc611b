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
from snakepit._sessions.memory.digests import MAX_WITH_BLOCKS, digest_of, known_of
from snakepit._sessions.memory.image import Image
from snakepit._sessions.memory.loss import MemoryLoss, combined

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from snakepit._sessions.memory.digests import Chunk, Known
    from snakepit._sessions.memory.pickled import Cut
    from snakepit._sessions.memory.restorefiles import Restore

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
        self._chunks: list[Known] = []  # those that were read
        self._entries: list[tuple[bytes, int]] = []  # the name and the size of each chunk to read
        self._partial = bytearray()  # what has been read of the next chunk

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

    def write(self, cut: Cut, last: list[Known]) -> list[Known]:
        """Sends the list of chunks, and then the chunks that the store asks for.

        Args:
            cut: the checkpoint.
            last: the chunks of an earlier one, whose names needn't be computed again.

        Raises:
            ExhaustedError: worker_busy. A thread has changed a chunk meanwhile.
        """
        named = list(self._named(cut.chunks, last))
        entries = b"".join([_ENTRY.pack(known.name, known.size) for known in named])
        left_out = [(left.key, left.reason) for left in cut.snapshot.left_out[:_MAX_LEFT_OUT]]
        blocks = cut.layout, entries, msgspec.msgpack.encode(left_out)
        self._send(b"M" + b"".join(len(block).to_bytes(4) + block for block in blocks))
        for i, is_wanted in enumerate(self._take(len(named))):
            if is_wanted:
                self._send(_unchanged(cut.chunks[i].read(), named[i]))
        return named

    def _named(self, chunks: list[Chunk], last: list[Known]) -> Iterator[Known]:
        by_digest = {known.digest: known for known in last if known.name}
        new = 0
        for chunk in chunks:
            known = by_digest.get(chunk.digest)
            if known is None:
                self.check()
                data, new = chunk.read(), new + 1
                known = known_of(data, with_blocks=new <= MAX_WITH_BLOCKS)
                known.name = hashlib.sha256(data).digest()
                by_digest[known.digest] = known
            yield known

    def _send(self, data: bytes | memoryview) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[self._retry(self._socket.send, rest, _NO_SIGPIPE) :]

    # Reading.

    def read(self, folder: Path | None = None, restore: Restore = restorefiles.restore) -> Image:
        """Reads a checkpoint, and writes its files into the session's folder."""
        self._expect(b"M")
        encoded = bytes(self._block())
        found = layout.decode(encoded)
        self._entries = list(_ENTRY.iter_unpack(self._block()))
        if sum(size for _, size in self._entries) != found.size():
            raise errors.make("protocol", "the checkpoint's chunks don't fit its layout")
        image = Image(found, self._fill_from_chunks)
        image.as_read = encoded, self._chunks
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
            name, size = self._entries[len(self._chunks)]
            if not self._partial:
                self._expect(b"C")
            part = place[: size - len(self._partial)]
            self._fill(part)
            place = place[len(part) :]
            if len(part) < size:
                self._partial += part
            if size in (len(part), len(self._partial)):
                self._remember(self._partial or part, name)
                self._partial = bytearray()

    def _remember(self, chunk: bytearray | memoryview, name: bytes) -> None:
        is_patched = not any(name)
        known = known_of(chunk, with_blocks=is_patched or len(self._chunks) < MAX_WITH_BLOCKS)
        known.name = b"" if is_patched else name
        self._chunks.append(known)

    def _expect(self, wanted: bytes) -> None:
        got = self._take(1)
        if got == b"E":
            why = self._block().decode(errors="replace")
            text = f"the checkpoint of the session's memory can't be read: {why}"
            hint = (  # the store's own text says so if another call may help
                "the checkpoint is kept; if it's damaged or missing, run `snakepit sessions "
                "restore BACKUP ID --replace`, or close the session to begin anew"
            )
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


def _unchanged(data: bytes, known: Known) -> bytes:
    if digest_of(data) != known.digest:
        text = "a thread has changed the session's memory during its checkpoint"
        raise errors.make("worker_busy", text, hint="ask again; the worker then freezes the memory")
    return data
