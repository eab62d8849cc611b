"""The muxes beside one gRPC channel to a Unix socket."""

from __future__ import annotations

import contextlib
import math
import os
import socket
import threading
import time
from typing import TYPE_CHECKING, Any, Final

import grpc

from snakepit import errors
from snakepit.client._mux import NO_SIGNAL, Mux, Request
from snakepit.v1 import mux_pb2

if TYPE_CHECKING:
    from snakepit.client._address import Address
    from snakepit.client._waiting import Waiter

_MAX_MUXES: Final = 16
_SOON: Final = 2.0  # a call that follows another within this time is worth a mux
_PAUSE: Final = 10.0  # after a mux couldn't be opened
_OPENING_WAIT: Final = 1.0  # during an upgrade the next host may get the ticket, and not know it
_MAX_GREETING: Final = 1024
_SOCKET_HEADER: Final = ("snakepit-mux-socket", "1")
_STANDALONE_HEADER: Final = ("snakepit-mux-standalone", "1")


class Muxes:
    """Lends each request a mux of its own, if one is free. Other requests go by gRPC.

    The muxes are standalone. An open gRPC stream would keep a thread inside gRPC, which then can't
    prepare for a fork, and gRPC's Python API doesn't tell of a GOAWAY.
    """

    def __init__(self, channel: grpc.Channel, address: Address) -> None:
        self.name = address.name
        self.pid = os.getpid()
        self.is_closed = False
        self._address = address
        # A host that gives a ticket reads no message, and a stream of requests would take a thread.
        self._open_stream: Any = channel.unary_stream("/snakepit.v1.Mux/Open")
        self._lock = threading.RLock()  # guards all below; a finalizer may take it again
        self._idle: list[Mux] = []
        self._requests: set[Request] = set()
        self._is_opening = False
        self._missed_at = -math.inf
        self._paused_until = 0.0 if hasattr(socket, "AF_UNIX") else math.inf

    async def prepare(self, waiter: Waiter, time_left: float | None, *, for_stream: bool) -> None:
        """Opens a mux if none is free. A single plain call wouldn't repay that."""
        local = self._address.local
        if self._idle or local is None or not self._begin_opening(for_stream=for_stream):
            return
        seconds = _OPENING_WAIT if time_left is None else min(time_left, _OPENING_WAIT)
        try:
            self._keep(await self._open(local.current_socket(), waiter, seconds))
        except (grpc.RpcError, OSError, ValueError, errors.Error):  # gRPC's request will report it
            self._paused_until = time.monotonic() + _PAUSE
        finally:
            self._is_opening = False

    def take(self, waiter: Waiter, timeout: float | None) -> Request | None:
        """Gives a request on a free mux."""
        with self._lock:
            while self._idle:
                mux = self._idle.pop()  # the newest, so that the host ends the spare ones
                if mux.is_usable():
                    request = Request(self, mux, waiter, timeout)
                    self._requests.add(request)
                    return request
                mux.socket.close()
        return None

    def give_back(self, request: Request, mux: Mux, *, is_clean: bool) -> None:
        if is_clean and self.pid == os.getpid():
            self._keep(mux)
        else:
            mux.socket.close()
        self._requests.discard(request)

    def close(self) -> None:
        """Cancels the requests, which then close their muxes."""
        with self._lock:
            self.is_closed = True
            idle, self._idle = self._idle, []
        for mux in idle:
            mux.socket.close()
        for request in self._requests.copy():
            request.cancel()

    def _keep(self, mux: Mux) -> None:
        with self._lock:
            if self.is_closed:
                mux.socket.close()
            else:
                self._idle.append(mux)

    def _begin_opening(self, *, for_stream: bool) -> bool:
        now = time.monotonic()
        with self._lock:
            is_worth_it = for_stream or now - self._missed_at < _SOON
            self._missed_at = now
            is_full = self._is_opening or len(self._requests) >= _MAX_MUXES
            if is_full or not is_worth_it or now < self._paused_until:
                return False
            self._is_opening = True
            return True

    async def _open(self, path: str, waiter: Waiter, seconds: float) -> Mux:
        deadline = time.monotonic() + seconds
        headers = (*self._address.metadata(), _SOCKET_HEADER, _STANDALONE_HEADER)
        with contextlib.ExitStack() as opening, contextlib.ExitStack() as failing:
            stream = self._open_stream(b"", metadata=headers, timeout=seconds)
            opening.callback(stream.cancel)
            first = await waiter.reader(stream, opening)()
            ticket = mux_pb2.MuxOpenResponse.FromString(first or b"").ticket
            if not ticket or _STANDALONE_HEADER not in stream.initial_metadata():
                raise ConnectionError("the host offers no standalone mux")
            mux = Mux(failing.enter_context(socket.socket(socket.AF_UNIX)))
            mux.socket.connect(path)
            await _show_ticket(mux.socket, ticket, waiter, deadline)
            failing.pop_all()
        return mux


async def _show_ticket(sock: socket.socket, ticket: bytes, waiter: Waiter, deadline: float) -> None:
    """Returns once the host has repeated the preface, after some frames of HTTP/2."""
    preface, seen = b"PITMUX/1" + ticket, b""
    sock.sendall(preface, NO_SIGNAL)
    while not seen.endswith(preface):
        await waiter.ready(sock, max(deadline - time.monotonic(), 0), for_room=False)
        more = sock.recv(_MAX_GREETING - len(seen))  # after the deadline it raises
        if not more:
            raise ConnectionError("the host doesn't answer the ticket")
        seen += more
