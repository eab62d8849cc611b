"""The kernel's end of one request."""

from __future__ import annotations

import contextlib
import os
import select
import socket
from typing import Self

from snakepit import errors
from snakepit._interpreter import messages, packets
from snakepit._interpreter.plain import cut


class Channel:
    """Sends and receives frames, and blocks for that."""

    def __init__(self, fd: int) -> None:
        """Takes the request's socket."""
        self._socket = socket.socket(fileno=fd)
        self._socket.settimeout(None)  # a cell may have set a default

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_raised: object) -> None:
        self._socket.close()

    def fileno(self) -> int:
        """Gives the socket's descriptor."""
        return self._socket.fileno()

    def send(self, message: messages.Reply) -> None:
        """Sends a message, unless the worker has given the request up."""
        with contextlib.suppress(ConnectionError):
            self._socket.sendall(messages.frame(message))

    def transfer(self, message: messages.OfCell) -> Transfer:
        """Prepares a message of a running cell."""
        return Transfer(self._socket, message)

    def refuse(self, cause: Exception) -> None:
        """Answers with an error."""
        reason, text = "internal", f"{type(cause).__name__}: {cause}"
        if isinstance(cause, errors.Error):
            reason, text = cause.reason, "; ".join(filter(None, (cause.message, cause.hint)))
        elif isinstance(cause, MemoryError):
            text = "the session's variables don't fit into limit_memory; raise that knob"
        self.send(messages.Refusal(reason, cut(text, 512)))

    def receive(self) -> messages.Order | None:
        """Waits for a message; None if the worker has given the request up."""
        try:
            size = int.from_bytes(self._take(4))
            message: messages.Order = messages.requests.decode(self._take(size))
        except (EOFError, ConnectionError):
            return None
        return message

    def receive_descriptor(self) -> int:
        """Waits for what Exchange.send_descriptor sends.

        Raises:
            EOFError: the worker has given the request up.
        """
        _, fds = packets.receive(self._socket)
        if not fds:
            raise EOFError
        return fds[0]

    def exit_if_given_up(self) -> None:
        """Ends a child of the kernel whose answer the worker doesn't want any more."""
        poll = select.poll()
        poll.register(self._socket, 0)
        if poll.poll(0):
            os._exit(0)

    def _take(self, size: int) -> bytearray:
        data = bytearray(size)
        rest = memoryview(data)
        while rest:
            count = self._socket.recv_into(rest)
            if not count:
                raise EOFError
            rest = rest[count:]
        return data


class Transfer:
    """A message and its answer, which can go on after a signal's handler has raised.

    A handler can run between any two calls of Python code. ``extend(map(…))`` moves bytes and
    records that in one call, so no count is ever lost.
    """

    def __init__(self, link: socket.socket, message: messages.OfCell) -> None:
        """Sends nothing yet."""
        self._socket = link
        self._frame = memoryview(messages.frame(message))
        self._sent: list[int] = []
        self._head: list[bytes] = []
        self._body: list[bytes] = []

    def finish(self) -> messages.Order | None:
        """Does what is left, and gives the answer; None if the worker has gone."""
        try:
            while sum(self._sent) < len(self._frame):
                self._sent.extend(map(self._socket.send, [self._frame[sum(self._sent) :]]))
            size = int.from_bytes(self._take(self._head, 4))
            answer: messages.Order = messages.requests.decode(self._take(self._body, size))
        except (_GoneError, BrokenPipeError, ConnectionResetError):
            return None
        return answer

    def _take(self, pieces: list[bytes], size: int) -> bytes:
        missing = size - sum(map(len, pieces))
        while missing:
            pieces.extend(map(self._socket.recv, [min(missing, 1 << 20)]))
            if not pieces[-1]:
                raise _GoneError
            missing -= len(pieces[-1])
        return b"".join(pieces)


class _GoneError(Exception):
    """The worker has closed its end."""
