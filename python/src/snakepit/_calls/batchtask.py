"""The task of an ``async def`` batch tool, for which the batch's thread waits."""

from __future__ import annotations

import asyncio
import functools
import threading
from typing import TYPE_CHECKING, Any

from snakepit._calls.interrupt import cancel_task
from snakepit._tools.toolloop import ToolLoop, call_in_loop

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from snakepit._calls.interrupt import Token


class BatchTask:
    """Is cancelled in the place of an interrupt, after which the task would go on unseen."""

    def __init__(self, token: Token) -> None:
        self._token = token
        self._lock = threading.Lock()
        self._task: asyncio.Task[Any] | None = None

    def run(self, work: Awaitable[Any], loop: ToolLoop) -> Any:
        """Awaits something on the loop, and returns only when that has ended."""
        with self._token:
            try:
                return loop.run(self._cancellable(work))
            finally:
                self._task = None  # its result may be an exception, whose frames lead back here

    def cancel(self) -> None:
        """Cancels the task once, if there is one; from any thread."""
        with self._lock:
            task, self._task = self._task, None
        if task is not None:
            call_in_loop(task.get_loop(), functools.partial(cancel_task, task))

    async def _cancellable(self, work: Awaitable[Any]) -> Any:
        with self._lock:
            self._task = asyncio.current_task()
        if self._token.reason is not None:
            self.cancel()
        return await work
