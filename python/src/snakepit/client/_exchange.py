"""One request of a call, on one connection."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any

from snakepit import errors
from snakepit.client import _failures, _mux
from snakepit.client._inputs import Sender
from snakepit.v1 import host_pb2

if TYPE_CHECKING:
    from snakepit.client._connection import Connection
    from snakepit.client._waiting import Read, Waiter


class Exchange:
    """Sends a request and reads its answers. It holds its connection until close.

    A request without input takes a mux if one is free, and any other takes gRPC.
    """

    def __init__(self, connection: Connection, waiter: Waiter, timeout: float | None) -> None:
        self.connection = connection
        self._waiter = waiter
        self._timeout = timeout
        self._stream: Any = None
        self._muxed: _mux.Request | None = None
        self._read: Read | None = None
        self._sender: Sender | None = None
        self._ending: contextlib.ExitStack | None = None  # of a gRPC stream

    async def call(self, invocation: host_pb2.Invocation, payload: bytes) -> bytes:
        """Makes a call without chunks or progress, which needs no thread."""
        muxed = self._take_mux(payload)
        if muxed is not None:
            return await muxed.call(invocation, payload)
        request = host_pb2.HostCallRequest(invocation=invocation, payload=payload)
        options = self._options()
        try:
            with self.connection.translating(runs=True):
                answer = await self._waiter.request(self.connection.stub.Call, request, **options)
        except errors.PayloadTooLargeError as e:
            if _failures.is_above_tokens_limit(e):  # the host never had the whole request
                e.may_have_run = False
            raise
        result: bytes = answer.payload
        return result

    async def open(self, opening: host_pb2.HostStreamOpen, payload: bytes, chunks: object) -> None:
        """Begins a stream, with the caller's chunks unless they are None."""
        muxed = self._take_mux(payload) if chunks is None else None
        if muxed is not None:
            await muxed.open(opening, payload)
            return
        opening.payload = payload
        self._ending = contextlib.ExitStack()
        first, options = host_pb2.HostStreamRequest(open=opening), self._options()
        if chunks is not None:
            self._sender = Sender(chunks, self._ending)
        messages = iter([first]) if self._sender is None else self._sender.messages(first)
        with self.connection.translating(runs=False):
            self._stream = self.connection.stub.Stream(messages, **options)
        self._ending.callback(self._stream.cancel)
        if self._sender is not None:
            self._sender.attach(self._stream)
        self._read = self._waiter.reader(self._stream, self._ending)

    async def receive(self) -> host_pb2.HostStreamResponse:
        """Gives the next answer. Only a result ends a stream: any other end is an error."""
        answer: host_pb2.HostStreamResponse | None = None
        if self._muxed is not None:
            answer = await self._muxed.receive()
        elif self._read is not None:
            with self.connection.translating(runs=True):
                answer = await self._read()
        if answer is None:
            details = "the stream has ended without a result"
            raise _failures.broken(self.connection.address.name, details, sent=True)
        return answer

    def input_failure(self) -> BaseException | None:
        """Gives what the caller's chunks have raised."""
        return None if self._sender is None else self._sender.failure

    def cancel(self) -> None:
        """Makes receive fail; from any thread."""
        running = self._muxed or self._stream
        if running is not None:
            running.cancel()

    def close(self) -> None:
        """Is called once."""
        try:
            ending = self._muxed or self._ending
            if ending is not None:
                ending.close()
        finally:
            self.connection.release()

    def _take_mux(self, payload: bytes) -> _mux.Request | None:
        if len(payload) <= _mux.MAX_PAYLOAD:
            self._muxed = self.connection.muxes.take(self._waiter, self._timeout)
        return self._muxed

    def _options(self) -> dict[str, Any]:
        return {"timeout": self._timeout, "metadata": self.connection.address.metadata()}
