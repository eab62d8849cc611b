"""The kernel's end of one request."""

from __future__ import annotations

import contextlib
import socket
from typing import Self

from snakepit import errors
from snakepit._interpreter import messages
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

    def refuse(self, cause: Exception) -> None:
        """Answers with an error."""
        reason, text = "internal", f"{type(cause).__name__}: {cause}"
        if isinstance(cause, errors.Error):
            reason, text = cause.reason, "; ".join(filter(None, (cause.message, cause.hint)))
        self.send(messages.Refusal(reason, cut(text, 512)))

    def receive(self) -> messages.Order | None:
        """Waits for a message; None if the worker has given the request up."""
        try:
            size = int.from_bytes(self._take(4))
            message: messages.Order = messages.requests.decode(self._take(size))
        except (EOFError, ConnectionError):
            return None
        return message

    def _take(self, size: int) -> bytearray:
        data = bytearray(size)
        rest = memoryview(data)
        while rest:
            count = self._socket.recv_into(rest)
            if not count:
                raise EOFError
            rest = rest[count:]
        return data
