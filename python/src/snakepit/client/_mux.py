"""Requests on the socket of a mux, whose frames proto/MUX.md describes.

gRPC's Python core takes longer for a message than the host takes for a call. Here the caller's own
thread or event loop writes and reads. A socket has one request at a time, so no frame is handed on.
"""

from __future__ import annotations

import contextlib
import os
import socket
import struct
import threading
import time
import weakref
from typing import TYPE_CHECKING, Final, Protocol

from snakepit import errors
from snakepit.client import _failures
from snakepit.v1 import host_pb2

if TYPE_CHECKING:
    from snakepit.client._waiting import Waiter

MAX_PAYLOAD: Final = 128 << 20
"""A larger request goes by gRPC, where one that is too large fails alone."""
NO_SIGNAL: Final[int] = getattr(socket, "MSG_NOSIGNAL", 0)

_CALL, _STREAM = 1, 2
_OPEN, _MESSAGE, _BEGIN, _PIECE, _HALF_CLOSE, _CANCEL = 1, 2, 3, 4, 6, 7
_CREDIT, _HEADER, _END, _LEAVE = 8, 9, 10, 13
_FRAME: Final = struct.Struct(">IBQ")
_ONE_NUMBER: Final = struct.Struct(">IBQQ")
_TWO_NUMBERS: Final = struct.Struct(">IBQQQ")
_MAX_PIECE: Final = 64 << 10
_MAX_FRAME: Final = 4 << 20
_MAX_MESSAGE: Final = 257 << 20
_HALF_WINDOW: Final = 512 << 10
_MESSAGE_COST: Final = 64
_READ_SIZE: Final = 120 << 10  # malloc maps new pages from 128 KiB on
_MAX_SILENCE: Final = 30.0  # a host writes every 10 s while it runs a call


class Mux:
    """A socket that never blocks, and the number of its newest stream."""

    def __init__(self, connected: socket.socket) -> None:
        connected.setblocking(False)
        self.socket = connected
        self.last_stream = 0
        _open.add(self)

    def __del__(self) -> None:
        """A client may be left open at the program's end."""
        self.socket.close()

    def is_usable(self) -> bool:
        """Between requests a host writes only to say that it leaves."""
        try:
            self.socket.recv(1)
        except OSError as e:
            return isinstance(e, BlockingIOError)
        return False


_open: Final = weakref.WeakSet[Mux]()


def _close_in_child() -> None:
    """Lets the host see the parent's end, although a forked child lives on."""
    for mux in list(_open):
        mux.socket.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_in_child)


class Lender(Protocol):
    """What a Request needs of the muxes that its own is one of."""

    name: str
    pid: int
    is_closed: bool

    def give_back(self, request: Request, mux: Mux, *, is_clean: bool) -> None:
        """Takes a request's mux back. Only a clean one can serve another request."""


class Request:
    """One stream of a mux, which it holds until close."""

    def __init__(self, muxes: Lender, mux: Mux, waiter: Waiter, timeout: float | None) -> None:
        mux.last_stream += 1
        self._muxes = muxes
        self._mux = mux
        self._id = mux.last_stream
        self._waiter = waiter
        self._deadline = None if timeout is None else time.monotonic() + timeout
        self._buffer = b""
        self._at = 0  # where the buffer's next frame begins
        self._owed = 0  # the credit for the messages that were read
        self._is_sent = False  # the host has the whole request
        self._is_lost = False  # it ends without a cancel, so that a call with an id goes on
        self._must_leave = False
        self._lock = threading.RLock()  # guards writes and the field below; finalizers take it too
        self._has_ended = False  # by the host's end, or by cancel

    async def call(self, invocation: host_pb2.Invocation, payload: bytes) -> bytes:
        """Does Host.Call, and gives the result."""
        head = host_pb2.HostCallRequest(invocation=invocation).SerializeToString()
        await self._send(self._frames(_CALL, head, payload))
        message = await self._next_message()
        if message is None or await self._next_message() is not None:
            raise self._broken("a call has no result, or several")
        return _split(message)[1]

    async def open(self, opening: host_pb2.HostStreamOpen, payload: bytes) -> None:
        """Begins Host.Stream without input."""
        head = host_pb2.HostStreamRequest(open=opening).SerializeToString()
        await self._send(self._frames(_STREAM, head, payload))

    async def receive(self) -> host_pb2.HostStreamResponse | None:
        """Gives the next answer of Host.Stream, or None after the last."""
        message = await self._next_message()
        if message is None:
            return None
        head, payload = _split(message)
        answer = host_pb2.HostStreamResponse.FromString(head)
        if answer.HasField("chunk"):
            answer.chunk = payload
        elif answer.HasField("result"):
            answer.result = payload
            with contextlib.suppress(errors.Error):  # the end only frees the mux
                await self._next_message()
        return answer

    def cancel(self) -> None:
        """Stops the call, unless it has ended, and makes reads fail; from any thread."""
        if self._has_ended or self._muxes.pid != os.getpid():  # a child leaves its parent's calls
            return
        with self._lock:
            if self._has_ended:
                return
            self._must_leave = True
            if self._is_sent and not self._is_lost:
                with contextlib.suppress(OSError):  # the mux has ended
                    self._mux.socket.send(_FRAME.pack(0, _CANCEL, self._id), NO_SIGNAL)
            with contextlib.suppress(OSError):  # as above; only the reader may close the socket
                self._mux.socket.shutdown(socket.SHUT_RDWR)
            self._has_ended = True  # last, since close takes no lock after it

    def close(self) -> None:
        """Cancels, and gives the mux back."""
        self.cancel()
        is_clean = self._has_ended and not self._must_leave and self._at == len(self._buffer)
        self._muxes.give_back(self, self._mux, is_clean=is_clean)

    def _frames(self, method: int, head: bytes, payload: bytes) -> bytes:
        left = self._time_left()
        timeout_us = 0 if left is None else max(int(left * 1e6), 1)
        message = b"".join((len(head).to_bytes(4), head, payload))
        frames: list[bytes | memoryview] = [
            _TWO_NUMBERS.pack(16, _OPEN, self._id, method, timeout_us)
        ]
        if len(message) <= _MAX_PIECE:
            frames += _FRAME.pack(len(message), _MESSAGE, self._id), message
        else:
            frames.append(_ONE_NUMBER.pack(8, _BEGIN, self._id, len(message)))
            for start in range(0, len(message), _MAX_PIECE):
                piece = memoryview(message)[start : start + _MAX_PIECE]
                frames += _FRAME.pack(len(piece), _PIECE, self._id), piece
        if method == _STREAM:
            frames.append(_FRAME.pack(0, _HALF_CLOSE, self._id))
        return b"".join(frames)

    async def _send(self, frames: bytes) -> None:
        rest = memoryview(frames)
        while True:
            try:
                with self._lock:
                    rest = rest[self._mux.socket.send(rest, NO_SIGNAL) :]
                    if not rest:
                        self._is_sent = True
                        return
            except BlockingIOError:
                pass
            except OSError as e:
                # The host may have had all but a half_close, and then it has begun the call.
                self._is_sent |= len(rest) <= _FRAME.size
                raise self._broken(str(e)) from None
            await self._wait(for_room=True)

    async def _next_message(self) -> bytes | None:
        """Gives None at the stream's end, or raises the stream's error."""
        while True:
            kind, body = self._buffered_frame() or await self._next_frame()
            if kind == _BEGIN:
                kind, body = _MESSAGE, await self._join_pieces(int.from_bytes(body))
            if kind == _MESSAGE:
                self._owed += _MESSAGE_COST + len(body)
                if self._owed >= _HALF_WINDOW:
                    await self._give_credit()
                return body
            if kind == _END:
                self._end(body)
                return None
            if kind not in (_HEADER, _CREDIT):
                details = f"the host has sent a frame of kind {kind}"
                raise self._broken(details)

    async def _join_pieces(self, size: int) -> bytes:
        pieces = []
        while 0 < size <= _MAX_MESSAGE:
            kind, body = await self._next_frame()
            if kind == _END:  # the stream has failed within a message
                self._end(body)
                break
            if kind == _PIECE:
                pieces.append(body)
                size -= len(body)
        if size != 0:
            raise self._broken("the pieces of a message don't have its size")
        return b"".join(pieces)

    async def _give_credit(self) -> None:
        owed, self._owed = self._owed, 0
        with contextlib.suppress(errors.Error):  # what has arrived can still be read
            await self._send(_ONE_NUMBER.pack(8, _CREDIT, self._id, owed))

    def _end(self, status: bytes) -> None:
        with self._lock:
            self._has_ended = True
        if status:
            raise _failures.of_status(status, self._muxes.name)

    async def _next_frame(self) -> tuple[int, bytes]:
        while True:
            frame = self._buffered_frame()
            if frame is not None:
                return frame
            await self._wait(for_room=False)
            try:
                more = self._mux.socket.recv(_READ_SIZE)
            except BlockingIOError:
                continue
            except OSError as e:
                raise self._broken(str(e)) from None
            if not more:
                raise self._broken("the socket was closed")
            self._buffer, self._at = self._buffer[self._at :] + more, 0

    def _buffered_frame(self) -> tuple[int, bytes] | None:
        while len(self._buffer) - self._at >= _FRAME.size:
            size, kind, stream = _FRAME.unpack_from(self._buffer, self._at)
            if size > _MAX_FRAME:
                details = f"the host has sent a frame of {size} bytes"
                raise self._broken(details)
            start = self._at + _FRAME.size
            if start + size > len(self._buffer):
                break
            self._at = start + size
            if stream == self._id:
                return kind, self._buffer[start : self._at]
            self._must_leave |= kind == _LEAVE
        return None

    async def _wait(self, *, for_room: bool) -> None:
        if self._muxes.pid != os.getpid():
            raise _failures.forked()
        left = self._time_left()
        seconds = _MAX_SILENCE if left is None else min(left, _MAX_SILENCE)
        if await self._waiter.ready(self._mux.socket, seconds, for_room=for_room):
            return
        self._is_lost = True
        if seconds < _MAX_SILENCE:
            raise _failures.late(self._muxes.name)
        details = f"the host has been silent for {seconds:.0f} s"
        raise self._broken(details)

    def _time_left(self) -> float | None:
        return None if self._deadline is None else max(self._deadline - time.monotonic(), 0)

    def _broken(self, details: str) -> errors.Error:
        self._must_leave = True
        if self._muxes.is_closed:
            return _failures.closed(sent=self._is_sent)
        return _failures.broken(self._muxes.name, details, sent=self._is_sent)


def _split(message: bytes) -> tuple[bytes, bytes]:
    """Gives a message's head and its payload."""
    end = 4 + int.from_bytes(message[:4])
    return message[4:end], message[end:]
