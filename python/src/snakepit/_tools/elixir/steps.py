"""Runs the methods of one call's adapter, whether they are ``def`` or ``async def``."""

from __future__ import annotations

import asyncio
import contextvars
import inspect
import threading
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.toolloop import ToolLoop, call_in_loop

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

_loop: Final = ToolLoop()


class Steps:
    """Runs functions one after the other in one context.

    A ContextVar that ``initialize`` sets thus reaches the tool, and an async generator can reset
    after a ``yield`` what it has set before.
    """

    def __init__(self) -> None:
        self._context = contextvars.copy_context()

    def run(self, function: Callable[..., Any], /, *positional: Any, **named: Any) -> Any:
        """Calls a function on this thread. If it returns an awaitable, run waits for that."""
        value = self._context.run(function, *positional, **named)
        return self._wait_for(value) if inspect.isawaitable(value) else value

    def run_if_defined(self, owner: object, name: str) -> None:
        """Runs a method without arguments, if the object has it."""
        method = getattr(owner, name, None)
        if callable(method):
            self.run(method)

    def _wait_for(self, value: Awaitable[Any]) -> Any:
        """Waits for an awaitable on the one event loop of all calls, and cancels it with a call."""
        done, abandoned = threading.Event(), Future[None]()
        try:  # an interrupt can come when the loop has the work, and this thread not yet its future
            work = _within(self._context, value, abandoned)
            future = asyncio.run_coroutine_threadsafe(work, _loop.start())
            future.add_done_callback(lambda _: done.set())
            while not done.wait(0.05):  # a thread is interrupted only between two waits
                pass
            return future.result()
        finally:
            if not done.is_set():
                abandoned.set_result(None)
                # The task may still be unwinding, and two threads can't be in one context.
                self._context = self._context.copy()


async def _within(
    context: contextvars.Context, value: Awaitable[Any], abandoned: Future[None]
) -> Any:
    task = asyncio.create_task(_result_of(value), context=context)
    abandoned.add_done_callback(lambda _: call_in_loop(task.get_loop(), task.cancel))
    return await task


async def _result_of(value: Awaitable[Any]) -> Any:
    return await value
