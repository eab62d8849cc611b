"""The two ways to wait for a host: by blocking a thread, and on an event loop.

Both use gRPC's blocking channels. A channel of grpc.aio belongs to one event loop, and disturbs
the other loops of its process, such as that of a worker's own server.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import queue
import select
import threading
import time
from typing import TYPE_CHECKING, Any, Protocol, TypeAlias, TypeVar

if TYPE_CHECKING:
    import socket
    from collections.abc import Awaitable, Callable, Coroutine

T = TypeVar("T")
Read: TypeAlias = "Callable[[], Awaitable[Any]]"
"""Gives a stream's next message, or None after the last."""


class Waiter(Protocol):
    """Waits for the client's logic."""

    async def request(self, method: Any, message: Any, **options: Any) -> Any:
        """Makes a unary request. An interrupt or a cancel of the wait cancels it."""
        ...

    async def result(self, future: Any) -> Any:
        """Waits for a request that others may be waiting for too."""
        ...

    async def sleep(self, seconds: float) -> None: ...

    async def ready(self, sock: socket.socket, seconds: float, *, for_room: bool) -> bool:
        """Tells whether a socket can be read, or written, within so many seconds."""
        ...

    def reader(self, stream: Any, ending: contextlib.ExitStack) -> Read:
        """Prepares to read a stream, until ending is closed."""
        ...


class Blocking:
    """A Waiter whose coroutines never suspend, so that ``finish`` needs no event loop."""

    async def request(self, method: Any, message: Any, **options: Any) -> Any:
        return method(message, **options)

    async def result(self, future: Any) -> Any:
        return future.result()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251  the purpose of this class

    async def ready(self, sock: socket.socket, seconds: float, *, for_room: bool) -> bool:
        events = select.poll()
        events.register(sock, select.POLLOUT if for_room else select.POLLIN)
        return bool(events.poll(seconds * 1000))

    def reader(self, stream: Any, ending: contextlib.ExitStack) -> Read:  # noqa: ARG002
        async def read() -> Any:
            return next(stream, None)

        return read


def finish(work: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that waits only through Blocking."""
    try:
        work.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    work.close()
    raise TypeError("Client can't await anything: use AsyncClient")


class OnLoop:
    """A Waiter for whichever event loop is running."""

    async def request(self, method: Any, message: Any, **options: Any) -> Any:
        future = method.future(message, **options)
        try:
            return await self.result(future)
        finally:
            future.cancel()

    async def result(self, future: Any) -> Any:
        if not future.done():
            done = asyncio.get_running_loop().create_future()
            future.add_done_callback(lambda _: _deliver(done, None))
            await done
        return future.result()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def ready(self, sock: socket.socket, seconds: float, *, for_room: bool) -> bool:
        loop, number = asyncio.get_running_loop(), sock.fileno()
        done = loop.create_future()
        (loop.add_writer if for_room else loop.add_reader)(number, _settle, done, number)
        timer = loop.call_later(seconds, _settle, done, None)
        try:
            return await done is not None
        finally:
            (loop.remove_writer if for_room else loop.remove_reader)(number)
            timer.cancel()

    def reader(self, stream: Any, ending: contextlib.ExitStack) -> Read:
        """Reads on a thread of the stream's own, since idle streams would fill a pool."""
        wanted: queue.SimpleQueue[asyncio.Future[Any] | None] = queue.SimpleQueue()
        serve = functools.partial(_read_on_demand, stream, wanted)
        threading.Thread(target=serve, name="snakepit-stream", daemon=True).start()
        ending.callback(wanted.put, None)

        async def read() -> Any:
            answer = asyncio.get_running_loop().create_future()
            wanted.put(answer)
            message = await answer
            if isinstance(message, Exception):
                raise message
            return message

        return read


def _read_on_demand(stream: Any, wanted: queue.SimpleQueue[asyncio.Future[Any] | None]) -> None:
    for answer in iter(wanted.get, None):
        try:
            _deliver(answer, next(stream, None))
        except Exception as e:  # noqa: BLE001  the reader raises it
            _deliver(answer, e)


def _deliver(future: asyncio.Future[Any], value: object) -> None:
    with contextlib.suppress(RuntimeError):  # the loop is closed, so nobody waits
        future.get_loop().call_soon_threadsafe(_settle, future, value)


def _settle(future: asyncio.Future[Any], value: object) -> None:
    if not future.done():
        future.set_result(value)
