"""What a running cell sends to the worker: calls of host tools, and pictures."""

from __future__ import annotations

import builtins
import os
import threading
from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit import _values, errors
from snakepit._interpreter import messages

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._interpreter.confined.channel import Channel


class HostLink:
    """Lets the threads of the running cell use its channel, one at a time."""

    def __init__(self) -> None:
        """Begins without a cell."""
        self._lock = threading.Lock()
        self._channel: Channel | None = None
        self._pid = 0
        self._tables = False

    def open(self, channel: Channel, *, tables: bool) -> None:
        """Begins a cell."""
        if self._pid != os.getpid():  # a thread of the last kernel may have held the lock
            self._lock, self._pid = threading.Lock(), os.getpid()
        self._channel, self._tables = channel, tables

    def close(self) -> None:
        """Ends the cell, once its threads have their answers."""
        with self._lock:
            self._channel = None

    def send_picture(self, content: bytes) -> None:
        """Adds a picture to the result; does nothing between cells and in a forked child."""
        if self._pid == os.getpid():
            with self._lock:
                if self._channel is not None:
                    self._channel.send(messages.Picture(content))

    def call(self, tool: str, arguments: dict[str, object]) -> Any:
        """Calls a host tool.

        Raises:
            Error: what it failed with.
            RuntimeError: no cell is running in this process.
        """
        if self._pid != os.getpid():
            raise RuntimeError("a forked child can't call host tools: do it in the cell")
        payload = _values.encode(arguments, strict=True, tables=self._tables)
        if len(payload) > messages.MAX_HOST_CALL:
            text = f"the arguments have {len(payload)} bytes, of at most {messages.MAX_HOST_CALL}"
            raise errors.PayloadTooLargeError(text)
        if len(tool) > 64:
            raise errors.InvalidToolNameError("a tool's name has at most 64 characters")
        with self._lock:
            if self._channel is None:
                raise RuntimeError("host tools can be called only while a cell runs")
            answer = self._ask(self._channel, messages.HostCall(tool, payload))
        if answer.reason:
            reason = answer.reason if answer.reason in errors.REASONS else "internal"
            raise errors.make(reason, answer.message)
        return _values.decode(answer.payload)

    def _ask(self, channel: Channel, asked: messages.HostCall) -> messages.HostAnswer:
        try:
            channel.send(asked)
            answer = channel.receive()
        except BaseException:  # noqa: BLE001  as from a signal's handler
            answer = None
        if not isinstance(answer, messages.HostAnswer):
            os._exit(1)  # the next call would get this call's answer
        return answer


class Host:
    """The application's tools: ``host.search(q="tea")``, or ``host["a.b"](…)`` for any name."""

    def __init__(self, link: HostLink) -> None:
        self._link = link

    def __getitem__(self, tool: str) -> Callable[..., Any]:
        def call(*positional: object, **arguments: object) -> Any:
            if positional:
                msg = f"a host tool takes its arguments by name, as in host.{tool}(key=value)"
                raise TypeError(msg)
            return self._link.call(tool, arguments)

        return call

    def __getattr__(self, tool: str) -> Callable[..., Any]:
        if tool.startswith("_"):
            raise AttributeError(tool)
        return self[tool]

    @override
    def __repr__(self) -> str:
        return "<the application's tools: call one as host.NAME(key=value)>"

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        return host_of_this_process, ()


def host_of_this_process() -> Host:
    """Gives the builtin ``host``. Checkpoints name this function."""
    found: Host = vars(builtins)["host"]
    return found
