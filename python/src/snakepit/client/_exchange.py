"""One request of a call, on one connection."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any

from snakepit import errors
from snakepit.client import _failures
from snakepit.client._inputs import Sender
from snakepit.v1 import host_pb2

if TYPE_CHECKING:
    from snakepit.client._connection import Connection
    from snakepit.client._waiting import Read, Waiter


class Exchange:
    """Sends a request and reads its answers. It holds its connection until close."""

    def __init__(self, connection: Connection, waiter: Waiter, timeout: float | None) -> None:
        self.connection = connection
        self._waiter = waiter
        self._timeout = timeout
        self._stream: Any = None
        self._read: Read | None = None
        self._sender: Sender | None = None
        self._ending = contextlib.ExitStack()
        self._ending.callback(connection.release)

    async def call(self, invocation: host_pb2.Invocation, payload: bytes) -> bytes:
        """Makes a call without chunks or progress, which needs no thread."""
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

    def open(self, opening: host_pb2.HostStreamOpen, chunks: object) -> None:
        """Begins a stream, with the caller's chunks unless they are None."""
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
        with self.connection.translating(runs=True):
            if self._read is not None:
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
        if self._stream is not None:
            self._stream.cancel()

    def close(self) -> None:
        self._ending.close()

    def _options(self) -> dict[str, Any]:
        return {"timeout": self._timeout, "metadata": self.connection.address.metadata()}
