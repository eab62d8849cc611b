"""The two ways to wait for gRPC: by blocking a thread, and on an event loop.

Both use gRPC's blocking channels. A channel of grpc.aio belongs to one event loop, and disturbs
the other loops of its process, such as that of a worker's own server.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import queue
import threading
import time
from typing import TYPE_CHECKING, Any, Protocol, TypeAlias, TypeVar

if TYPE_CHECKING:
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
    def settle() -> None:
        if not future.done():
            future.set_result(value)

    with contextlib.suppress(RuntimeError):  # the loop is closed, so nobody waits
        future.get_loop().call_soon_threadsafe(settle)
