"""The event loop of an adapter's ``async def`` code: its tools, hooks, setup and close."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import selectors
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

# Python's own, since a worker imports this module before the adapter.
_Selector: Final = selectors.DefaultSelector


class ToolLoop:
    """An event loop in a thread of its own, made at the first use.

    One loop runs everything, so what ``setup`` opens can be used by tools and ended by ``close``.
    """

    def __init__(self) -> None:
        """Starts nothing yet."""
        self._lock = threading.Lock()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._handover: SimpleQueue[asyncio.AbstractEventLoop] | None = None  # to a waiting thread
        self.setup_variables: contextvars.Context | None = None
        """Those of an ``async def setup``. close gets them too, so it can reset what setup set."""

    def start(self) -> asyncio.AbstractEventLoop:
        """Gives the running loop."""
        if self._loop is not None:
            return self._loop
        with self._lock:
            if self._loop is None:
                self._handover = self._handover or _start_thread()
                loop = _new_loop()
                loop.set_default_executor(_Executor(thread_name_prefix="asyncio"))
                self._handover.put(loop)
                self._loop, self._handover = loop, None
            return self._loop

    def reserve_thread(self) -> None:
        """Starts the loop's thread, before tools can take all that the limits allow."""
        with self._lock, contextlib.suppress(RuntimeError):
            if self._loop is None:
                self._handover = self._handover or _start_thread()

    def run(self, work: Awaitable[Any], variables: contextvars.Context | None = None) -> Any:
        """Runs something on the loop and waits for it in another thread.

        Args:
            work: what to await.
            variables: its context variables; None for a copy of the current ones.

        Raises:
            BaseException: what it raised.
        """
        outcome = outcome_of(work) if variables is None else _outcome_with(work, variables)
        value, failure = asyncio.run_coroutine_threadsafe(outcome, self.start()).result()
        if failure is not None:
            raise failure
        return value

    def close(self) -> None:
        """Cancels what still runs and ends the thread, without waiting for it."""
        with self._lock:
            loop, self._loop = self._loop, None
        if loop is not None:
            call_in_loop(loop, loop.stop)


def _new_loop() -> asyncio.AbstractEventLoop:
    """Makes a loop that another thread can run."""
    if selectors.DefaultSelector is not _Selector:
        # gevent's selector raises LoopExit in every thread but the one that made it.
        return asyncio.SelectorEventLoop(_Selector())
    return asyncio.new_event_loop()


def _start_thread() -> SimpleQueue[asyncio.AbstractEventLoop]:
    """Starts a thread that runs the loop that is put into the queue."""
    handover: SimpleQueue[asyncio.AbstractEventLoop] = SimpleQueue()
    threading.Thread(target=lambda: _run(handover.get()), name="tool-loop", daemon=True).start()
    return handover


class _Executor(ThreadPoolExecutor):
    """Serves run_in_executor. A thread would keep one call's context variables for the next."""

    @override
    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        return super().submit(contextvars.Context().run, fn, *args, **kwargs)


def call_in_loop(loop: asyncio.AbstractEventLoop, work: Callable[[], object]) -> None:
    """Runs a function on a loop; from any thread. A closed loop runs nothing."""
    try:
        loop.call_soon_threadsafe(work)
    except RuntimeError:  # the loop is closed
        return


async def outcome_of(work: Awaitable[Any]) -> tuple[Any, BaseException | None]:
    """Returns an exception instead of raising it: SystemExit would end the loop."""
    try:
        return await work, None
    except BaseException as e:  # noqa: BLE001  run raises it in the thread that waits
        return None, e


async def _outcome_with(
    work: Awaitable[Any], variables: contextvars.Context
) -> tuple[Any, BaseException | None]:
    return await asyncio.create_task(outcome_of(work), context=variables)


def _run(loop: asyncio.AbstractEventLoop) -> None:
    asyncio.set_event_loop(loop)
    ended = False
    while not ended:
        try:
            loop.run_forever()
            ended = True
        except BaseException as e:  # noqa: BLE001  a task of a tool's own has called sys.exit
            loop.call_exception_handler({"message": "a task ended the loop", "exception": e})
    loop.run_until_complete(_cancel_tasks())
    loop.run_until_complete(loop.shutdown_asyncgens())
    loop.close()


async def _cancel_tasks() -> None:
    """Cancels the tasks that the adapter has left, as asyncio.run does at its end."""
    tasks = asyncio.all_tasks() - {asyncio.current_task()}
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
