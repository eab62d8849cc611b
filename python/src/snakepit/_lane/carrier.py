"""The two carriers of a lane's frames: a Unix socket and a gRPC stream."""

from __future__ import annotations

import asyncio
import contextlib
import mmap
import os
import select
import socket
import struct
import threading
from collections import deque
from typing import TYPE_CHECKING, Final

from google.protobuf.message import DecodeError
from msgspec import MsgspecError

from snakepit._lane import compact
from snakepit._lane.compact import serialize
from snakepit._lane.limits import LaneError
from snakepit._lane.spool import Spool
from snakepit.v1 import lane_pb2

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._lane.lane import Lane
    from snakepit._lane.locallane import LocalLane

    Frame = lane_pb2.Frame

_LENGTH_PREFIX: Final = 4
_length_at: Final = struct.Struct(">I").unpack_from
_FRAME_OVERHEAD: Final = 64 << 10  # what a frame may hold besides its payload
_READ_SIZE: Final = 256 << 10

# How many bytes may wait in a gRPC stream before write returns False.
_STREAM_ROOM: Final = 1 << 20
# The most payload in one message of it.
_MAX_MESSAGE: Final = 512 << 10


class LocalCarrier:
    """Frames on a Unix stream socket, each behind its length.

    A thread calls step when the descriptor is readable. Writing never blocks: the thread
    lane-flush, started at the first need, writes what the socket doesn't take at once. So two sides
    that both write much and read nothing can't block each other. Only if the limits allow no such
    thread, the writer waits until the host has read.
    """

    def __init__(self, sock: socket.socket, max_frame: int) -> None:
        """Takes over a connected socket, on which the hellos were exchanged.

        Args:
            sock: the socket.
            max_frame: the most payload bytes in one frame.
        """
        sock.setblocking(False)
        self.lane: LocalLane | None = None
        """Set before the first step."""
        self.on_broken: Callable[[Exception], None] = lambda _error: None
        """Called with the reason when the peer breaks a rule."""
        self._sock = sock
        self._most = max_frame + _FRAME_OVERHEAD
        # Unlike a bytearray, a mapping takes memory only as far as it's filled.
        self._buffer = memoryview(mmap.mmap(-1, _READ_SIZE, access=mmap.ACCESS_COPY))
        self._filled = 0
        self._rest = b""
        self._flusher: threading.Thread | None = None
        self._blocked = threading.Semaphore(0)
        self._closed = False
        self.send: Callable[[bytes], bool] = self._write_socket
        """Does what write does, for frames that are encoded already."""
        self.send_soon: Callable[[bytes], bool] = self._write_socket
        """Does what send does, for a frame that others are likely to follow at once."""
        self.expect_burst: Callable[[], None] = lambda: None
        """Says that several calls have arrived, whose results may travel together."""

    def use_spool(self, memory: memoryview) -> None:
        """Gathers frames in the host's file; it must precede the first write."""
        spool = Spool(memory, self._write_socket)
        self.send, self.send_soon = spool.send, spool.send_soon
        self.expect_burst = spool.expect_burst

    def fileno(self) -> int:
        """The descriptor to wait for; -1 once it's closed."""
        return self._sock.fileno()

    def step(self) -> bool:
        """Reads what has arrived and handles each frame; False when the lane has ended."""
        lane = self.lane
        assert lane is not None  # noqa: S101  set before the first step
        try:
            n = self._sock.recv_into(self._buffer[self._filled :] if self._filled else self._buffer)
        except BlockingIOError:
            return True
        except OSError:
            n = 0
        if n == 0:
            lane.close()
            return False
        self._filled += n
        try:
            self._take_frames(lane)
        except (LaneError, DecodeError, MsgspecError, UnicodeError, RecursionError) as e:
            self.on_broken(e)
            lane.close()
            return False
        return not self._closed

    def _take_frames(self, lane: LocalLane) -> None:
        buffer, start, end = self._buffer, 0, self._filled
        need = 0
        lane.replies_due = 0
        while end - start >= _LENGTH_PREFIX:
            (length,) = _length_at(buffer, start)
            size = length % compact.MARK
            if size > self._most:
                msg = f"a frame of {size} bytes"
                raise LaneError(msg)
            need = _LENGTH_PREFIX + size
            if end - start < need:
                break
            frame = buffer[start + _LENGTH_PREFIX : start + need]
            lane.has_unread = start + need < end
            if size == length:
                lane.receive(lane_pb2.Frame.FromString(frame))  # type: ignore[arg-type]
            else:
                lane.receive_calls(*compact.decode_calls(frame))
            start += need
        if start == end:
            self._filled = 0
            return
        rest = buffer[start:end]
        if need > len(buffer):
            self._buffer = memoryview(bytearray(need))
        self._buffer[: len(rest)] = rest
        self._filled = len(rest)

    def write(self, frames: list[Frame]) -> bool:
        """Takes frames, without blocking; False: no more until it calls lane.resume()."""
        data = serialize(frames[0]) if len(frames) == 1 else b"".join(map(serialize, frames))
        return self.send(data)

    def _write_socket(self, data: bytes) -> bool:
        try:
            sent = self._sock.send(data)
        except BlockingIOError:
            sent = 0
        if sent == len(data):
            return True
        self._rest = data[sent:]
        if self._flusher is None:
            flusher = threading.Thread(target=self._flush, name="lane-flush", daemon=True)
            try:
                flusher.start()
            except RuntimeError:  # the process can't have another thread
                self._write_rest()
                return True
            self._flusher = flusher
        self._blocked.release()
        return False

    def _flush(self) -> None:
        while True:
            self._blocked.acquire()
            lane = self.lane
            if self._closed or lane is None or not self._write_rest():
                return
            lane.resume()

    def _write_rest(self) -> bool:
        poller = select.poll()
        try:
            poller.register(self._sock, select.POLLOUT)
            rest = memoryview(self._rest)
            self._rest = b""
            while rest:
                poller.poll()
                with contextlib.suppress(BlockingIOError):
                    rest = rest[self._sock.send(rest) :]
        except (OSError, ValueError):  # closed; step sees it too
            return False
        return True

    def close(self) -> None:
        """Ends both directions; the reading thread closes the descriptor."""
        self._closed = True
        with contextlib.suppress(OSError):
            self._sock.shutdown(socket.SHUT_RDWR)
        self._blocked.release()  # the flusher ends

    def release_in_child(self) -> None:
        """Closes the descriptor in a forked child; the connection stays open in the parent."""
        if self.lane is not None:
            self.lane.stop_sharing()
        # The spool is unmapped with its last reference.
        self.send = self.send_soon = self._write_socket
        self.expect_burst = lambda: None
        fd = self._sock.detach()
        if fd >= 0:
            with contextlib.suppress(OSError):
                os.close(fd)


class LocalReader:
    """A LocalCarrier as a Reader for the polling threads."""

    def __init__(self, carrier: LocalCarrier) -> None:
        """Closes the carrier's descriptor with its own close."""
        self._carrier = carrier

    def fileno(self) -> int:
        """The descriptor to wait for; -1 once it's closed."""
        return self._carrier.fileno()

    def step(self) -> bool:
        """Reads and handles what has arrived; False when the lane has ended."""
        return self._carrier.step()

    def close(self) -> None:
        """Closes the descriptor."""
        self._carrier.close()
        self._carrier.release_in_child()


class GrpcCarrier:
    """Frames on a gRPC stream; each message takes all that wait, up to 512 KiB."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        """Makes the carrier of a stream that this loop serves.

        Args:
            loop: the stream's event loop.
        """
        self.lane: Lane | None = None
        """Set before the first frame."""
        self._loop = loop
        self._lock = threading.Lock()
        # Guarded by the lock.
        self._frames: deque[Frame] = deque()
        self._size = 0
        self._full = False
        self._closed = False
        # Used on the loop only.
        self._changed = asyncio.Event()

    def write(self, frames: list[Frame]) -> bool:
        """Takes frames, without blocking; False: no more until it calls lane.resume()."""
        with self._lock:
            if self._closed:
                raise OSError("the stream has ended")
            first = not self._frames
            self._frames += frames
            self._size += sum(frame.ByteSize() for frame in frames)
            self._full = self._size > _STREAM_ROOM
            full = self._full
        if first:
            self._notify()
        return not full

    def _notify(self) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._changed.set)

    async def next_message(self) -> list[Frame] | None:
        """Waits for frames to send; None when there are no more."""
        while True:
            self._changed.clear()
            batch, resume, closed = self._take()
            if resume and self.lane is not None:
                self.lane.resume()
            if batch:
                return batch
            if closed:
                return None
            await self._changed.wait()

    def _take(self) -> tuple[list[Frame], bool, bool]:
        with self._lock:
            batch: list[Frame] = []
            size = 0
            while self._frames and size < _MAX_MESSAGE:
                frame = self._frames.popleft()
                size += frame.ByteSize()
                batch.append(frame)
            self._size -= size
            resume = self._full and self._size <= _STREAM_ROOM
            if resume:
                self._full = False
            return batch, resume, self._closed

    def close(self) -> None:
        """Ends the stream after everything is written."""
        with self._lock:
            self._closed = True
        self._notify()
