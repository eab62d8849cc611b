"""The worker's end of one request to a kernel. Nothing that arrives here is trusted."""

from __future__ import annotations

import contextlib
import select
import time
from typing import TYPE_CHECKING, Final, Self, TypeVar

import msgspec

from snakepit import errors
from snakepit._interpreter import messages, packets

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable, Sequence

    from snakepit._interpreter.output import Output

T = TypeVar("T")

MAX_FRAME: Final = messages.MAX_HOST_CALL + (1 << 20)
TICK: Final = 0.02
"""How often a wait looks for a cancel or a timeout, in seconds."""

_READ: Final = 1 << 18
# A kernel can't choose any other reason, such as one that makes a host repeat the call.
_REASONS: Final = (
    "invalid_arguments", "not_found", "payload_too_large", "disk_full", "version_mismatch",
    "conflict",
)  # fmt: skip


class KernelGoneError(Exception):
    """The kernel has died, or has to be killed. The text says why in the latter case."""


class Exchange:
    """Sends and receives frames without ever blocking on the kernel."""

    def __init__(
        self, channel: socket.socket, deaths: int | None, outputs: Sequence[Output]
    ) -> None:
        """Takes the request's socket.

        Args:
            channel: the socket.
            deaths: a descriptor that gets readable when the kernel has died. The socket doesn't
                tell that, since a child of the kernel may hold it open.
            outputs: they are read during each wait, so that the kernel never blocks on them.
        """
        channel.setblocking(False)
        self.max_frame = MAX_FRAME
        self._channel = channel
        self._deaths = deaths
        self._outputs = outputs
        self._received = bytearray()
        self._unsent = memoryview(b"")
        self._peeked: messages.Reply | None = None
        self._has_ended = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_raised: object) -> None:
        self.close()

    def close(self) -> None:
        """Gives the request up, unless it's answered."""
        self._channel.close()

    def detach(self) -> None:
        """Goes on with a child of the kernel, while other requests use the kernel."""
        self._deaths, self._outputs = None, ()

    def send(self, message: messages.Order, then: messages.Order | None = None) -> None:
        """Begins to send one message or two; receive sends the rest.

        Raises:
            KernelGoneError: the kernel hasn't read the message before.
        """
        if self._unsent:
            raise KernelGoneError("it doesn't read its answers")
        data = messages.frame(message)
        self._unsent = memoryview(data if then is None else messages.frame(then, after=data))
        self._write()

    def send_descriptor(self, fd: int) -> None:
        """Sends a descriptor.

        Raises:
            KernelGoneError: the kernel hasn't read the message before, or has gone.
        """
        if self._unsent:
            raise KernelGoneError("it doesn't read its answers")
        try:
            packets.send(self._channel, b"d", fd)
        except OSError:
            raise KernelGoneError from None

    def receive(self, check: Callable[[], None]) -> messages.Reply:
        """Waits for a message. check is called at least every TICK, and raises to end the wait.

        Raises:
            KernelGoneError: none will come.
        """
        while True:
            check()
            message = self._take()
            if message is not None:
                return message
            if self._has_ended:
                raise KernelGoneError
            self._wait()

    def expect(self, kind: type[T], check: Callable[[], None], patience: float | None) -> T:
        """Waits for one kind of message, for at most so many seconds.

        Raises:
            Error: the kernel has refused the request.
            KernelGoneError: it has sent something else, or nothing.
        """
        end = None if patience is None else time.monotonic() + patience

        def check_patience() -> None:
            check()
            if end is not None and time.monotonic() > end:
                raise KernelGoneError("it doesn't answer")

        message = self.receive(check_patience)
        if isinstance(message, messages.Refusal):
            reason = message.reason if message.reason in _REASONS else "internal"
            raise errors.make(reason, message.message)
        if not isinstance(message, kind):
            raise KernelGoneError("it has sent an unexpected message")
        return message

    def peek(self, seconds: float) -> messages.Reply | None:
        """Waits a short while for a message, and leaves that or any failure to receive."""
        end = time.monotonic() + seconds
        with contextlib.suppress(KernelGoneError):
            self._peeked = self._take()
            while self._peeked is None and not self._has_ended and time.monotonic() < end:
                self._wait()
                self._peeked = self._take()
        return self._peeked

    def _take(self) -> messages.Reply | None:
        if self._peeked is not None:
            peeked, self._peeked = self._peeked, None
            return peeked
        if len(self._received) < 4:
            return None
        size = int.from_bytes(self._received[:4])
        if size > self.max_frame:
            raise KernelGoneError("it has sent a message that is too large")
        if len(self._received) < 4 + size:
            return None
        try:
            with memoryview(self._received) as view, view[4 : 4 + size] as data:
                message: messages.Reply = messages.replies.decode(data)
        except (msgspec.MsgspecError, ValueError, RecursionError):
            raise KernelGoneError("it has sent a message that can't be read") from None
        del self._received[: 4 + size]
        return message

    def _wait(self) -> None:
        poll = select.poll()
        poll.register(self._channel, select.POLLIN | (select.POLLOUT if self._unsent else 0))
        if self._deaths is not None:
            poll.register(self._deaths, select.POLLIN)
        for output in self._outputs:
            if output.is_open:
                poll.register(output.fd, select.POLLIN)
        ready = {fd for fd, _ in poll.poll(TICK * 1000)}
        for output in self._outputs:
            if output.fd in ready:
                output.read()
        self._write()
        has_read = self._read()
        if self._deaths in ready and not has_read:
            self._has_ended = True

    def _read(self) -> bool:
        try:
            data = self._channel.recv(_READ)
        except BlockingIOError:
            return False
        except OSError:
            data = b""
        self._received += data
        self._has_ended = not data
        return bool(data)

    def _write(self) -> None:
        try:
            while self._unsent:
                self._unsent = self._unsent[self._channel.send(self._unsent) :]
        except BlockingIOError:
            pass
        except OSError:  # the next read tells that the kernel has gone
            self._unsent = memoryview(b"")
