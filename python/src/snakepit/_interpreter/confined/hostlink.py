"""What a running cell sends to the worker: calls of host tools, and outputs."""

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

    from snakepit._interpreter.confined.channel import Channel, Transfer


class HostLink:
    """Lets the threads of the running cell use its channel, one at a time."""

    def __init__(self) -> None:
        """Begins without a cell."""
        self._lock = threading.Lock()
        self._channel: Channel | None = None
        self._unfinished: Transfer | None = None
        self._pid = 0
        self._tables = False

    def open(self, channel: Channel, *, tables: bool) -> None:
        """Begins a cell."""
        if self._pid != os.getpid():  # a thread of the last kernel may have held the lock
            self._lock, self._pid = threading.Lock(), os.getpid()
        self._channel, self._tables = channel, tables
        self._unfinished = None

    def close(self) -> None:
        """Ends the cell, once its threads and an interrupted call have their answers."""
        while self._channel is not None:
            try:
                with self._lock:
                    self._settle()
                    self._channel = None
            except (MemoryError, OSError) as e:
                if isinstance(e, MemoryError) or e.errno is not None:
                    os._exit(1)  # the answer can't be read, and would be taken for the next order
            except BaseException:  # noqa: BLE001, S112  from a handler, and the cell is over
                continue

    def show(self, message: messages.Shown) -> None:
        """Adds an output to the result; does nothing between cells and in a forked child."""
        if self._pid == os.getpid():
            with self._lock:
                if self._channel is not None:
                    self._exchange(self._channel.transfer(message))

    def call(self, tool: str, arguments: dict[str, object]) -> Any:
        """Calls a host tool.

        An exception from a signal's handler ends the wait but not the tool. The next host call and
        the cell's result wait for the tool's end.

        Raises:
            Error: what it failed with.
            RuntimeError: no cell is running in this process.
        """
        if self._pid != os.getpid():
            raise RuntimeError("a forked child can't call host tools: do it in the cell")
        try:
            payload = _values.encode_arguments(arguments, tables=self._tables)
        except errors.InvalidResultError as e:
            text = f"{tool} wasn't called, since an argument can't be sent: {e.message}"
            raise errors.InvalidArgumentsError(text) from None
        if len(payload) > messages.MAX_HOST_CALL:
            text = f"the arguments have {len(payload)} bytes, of at most {messages.MAX_HOST_CALL}"
            raise errors.PayloadTooLargeError(text)
        if len(tool) > 64:
            raise errors.InvalidToolNameError("a tool's name has at most 64 characters")
        with self._lock:
            if self._channel is None:
                raise RuntimeError("host tools can be called only while a cell runs")
            answer = self._exchange(self._channel.transfer(messages.HostCall(tool, payload)))
        if not isinstance(answer, messages.HostAnswer):
            os._exit(1)  # the worker has given the cell up
        if answer.reason:
            reason = answer.reason if answer.reason in errors.REASONS else "internal"
            raise errors.make(reason, answer.message)
        return _values.decode(answer.payload)

    def _exchange(self, transfer: Transfer) -> messages.Order | None:
        self._settle()
        self._unfinished = transfer
        return self._settle()

    def _settle(self) -> messages.Order | None:
        """Finishes the last transfer, so that no call gets the answer of an interrupted one."""
        answer = None if self._unfinished is None else self._unfinished.finish()
        self._unfinished = None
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
