"""Sends a caller's chunks to a tool's Input parameter."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import queue
import threading
from collections.abc import AsyncIterable, Iterable, Iterator, Mapping
from typing import Any, Final

from snakepit.client import _payloads
from snakepit.v1 import host_pb2

_BLOCK: Final = 256 << 10


def is_stream(value: object) -> bool:
    """Tells whether a value can be read only once, as a generator or an open file."""
    is_file = hasattr(type(value), "__iter__") and hasattr(value, "readinto")
    return is_file or isinstance(value, Iterator | AsyncIterable)


def has_chunks(value: object) -> bool:
    """Tells whether a value can be the argument of an Input parameter."""
    is_whole = isinstance(value, str | bytes | bytearray | memoryview | Mapping)
    # A data frame would give the names of its columns. A database's result has a method there.
    is_frame = not callable(getattr(type(value), "columns", len))
    return isinstance(value, Iterable | AsyncIterable) and not (is_whole or is_frame)


class Sender:
    """The messages of a call with input. gRPC takes them on a thread of its own."""

    def __init__(self, chunks: Any, ending: contextlib.ExitStack) -> None:
        self.failure: BaseException | None = None
        """What the caller's chunks have raised."""
        self._variables = contextvars.copy_context()
        self._stream: Any = None
        self._attached = threading.Event()
        ending.callback(self._attached.set)
        if isinstance(chunks, AsyncIterable):
            self._payloads = _FromLoop(chunks, ending).payloads()
        elif hasattr(chunks, "readinto"):  # a binary file, whose lines may have any length
            self._payloads = map(_payloads.encode, iter(lambda: chunks.read(_BLOCK), b""))
        else:
            self._payloads = map(_payloads.encode, chunks)

    def attach(self, stream: Any) -> None:
        """Names the stream that is cancelled if the chunks fail."""
        self._stream = stream
        self._attached.set()

    def messages(self, first: host_pb2.HostStreamRequest) -> Iterator[host_pb2.HostStreamRequest]:
        self._attached.wait()
        if self._stream is None:
            return
        yield first
        for payload in iter(self._next, None):
            yield host_pb2.HostStreamRequest(chunk=payload)

    def _next(self) -> bytes | None:
        try:
            return self._variables.run(next, self._payloads, None)
        except BaseException as e:  # noqa: BLE001  the call raises it
            self.failure = e
            # The cancel precedes the end of the messages, so the tool never sees a whole input.
            self._stream.cancel()
            return None


class _FromLoop:
    """Reads async chunks in one task of the caller's loop, as gRPC's thread asks for them."""

    def __init__(self, chunks: AsyncIterable[Any], ending: contextlib.ExitStack) -> None:
        self._ready: queue.SimpleQueue[bytes | BaseException | None] = queue.SimpleQueue()
        self._taken = asyncio.Semaphore(0)
        self._loop = asyncio.get_running_loop()
        self._task = self._loop.create_task(self._read(chunks))
        ending.callback(self._stop)

    def payloads(self) -> Iterator[bytes]:
        while True:
            item = self._ready.get()
            if item is None:
                return
            if isinstance(item, BaseException):
                raise item
            self._loop.call_soon_threadsafe(self._taken.release)
            yield item

    async def _read(self, chunks: AsyncIterable[Any]) -> None:
        try:
            async for chunk in chunks:
                self._ready.put(_payloads.encode(chunk))
                await self._taken.acquire()
            self._ready.put(None)
        except BaseException as e:  # noqa: BLE001  the call raises it
            self._ready.put(e)

    def _stop(self) -> None:
        self._ready.put(asyncio.CancelledError())
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._task.cancel)
