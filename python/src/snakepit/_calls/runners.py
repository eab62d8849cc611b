"""The threads and the event loop on which tools run."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import threading
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any, Protocol

from snakepit import errors
from snakepit._calls import interrupt, threadlimit
from snakepit._calls.call import Encoded
from snakepit._calls.execution import end_child, run_async_tool
from snakepit._telemetry import tracing

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._calls.call import Call
    from snakepit._calls.interrupt import Token
    from snakepit._tools.toolloop import ToolLoop


class Scheduler(Protocol):
    """What a runner asks of the dispatcher."""

    def run(self, call: Call, token: Token) -> None:
        """Runs a call's ``def`` tool in this thread, to its end."""
        ...

    def finish(self, call: Call, value: Any, failure: BaseException | None) -> None:
        """Ends a call that ran, and starts the next one."""
        ...

    def refusal(self, call: Call) -> errors.Error | None:
        """Gives the error of a call that must not begin; None if it may begin."""
        ...


class Runner(Protocol):
    """Runs tools, on threads or on an event loop."""

    def start(self, call: Call) -> None:
        """Starts the call and returns without waiting for it.

        Raises:
            RuntimeError: the limits allow no thread for it.
        """
        ...

    def withdraw(self, call: Call, /) -> bool:
        """Takes back a call that waits for a thread; False if it doesn't."""
        ...

    def catch_up(self) -> bool:
        """Tries again to start threads for such calls; True if some still wait."""
        ...

    def close(self) -> None:
        """Ends its threads; nothing runs any more."""
        ...


class ThreadRunner:
    """Runs ``def`` tools on threads of its own, as many as there are slots."""

    def __init__(
        self,
        slots: int,
        around_thread: Callable[
            [], contextlib.AbstractContextManager[None]
        ] = contextlib.nullcontext,
    ) -> None:
        """Starts nothing yet.

        Args:
            slots: the most threads.
            around_thread: gives the block in which a thread does all of its work.
        """
        interrupt.prepare_threads()
        self._slots = slots
        self._around_thread = around_thread
        self._jobs: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        # By id, so that the job of a withdrawn call doesn't hold its arguments.
        self._threadless: dict[int, Call] = {}
        self._lock = threading.Lock()
        # Guarded by the lock.
        self._own: list[int | None] = []  # the idents of its threads
        self._starter = threadlimit.Starter()
        self._spare = 0  # negative while jobs wait for a thread
        self.dispatcher: Scheduler | None = None
        """Set before the first call."""

    def start(self, call: Call) -> None:
        """Runs the call on one of its threads."""
        if self._claim_thread():
            self._jobs.put(functools.partial(self._run, call))
            return
        self._threadless[id(call)] = call
        self._jobs.put(functools.partial(self._run_unless_withdrawn, id(call)))

    def withdraw(self, call: Call) -> bool:
        """Takes back a call that waits for a thread; False if it doesn't."""
        return self._threadless.pop(id(call), None) is not None

    def catch_up(self) -> bool:
        """Tries again to start threads for such calls; True if some still wait."""
        if not self._threadless:
            return False
        with self._lock:
            self._add_threads(until_spare=0)
        return bool(self._threadless)

    def _run_unless_withdrawn(self, key: int) -> None:
        call = self._threadless.pop(key, None)
        if call is not None:
            self._run(call)

    def _run(self, call: Call) -> None:
        assert self.dispatcher is not None  # noqa: S101  set before the first call
        self.dispatcher.run(call, interrupt.thread_token())

    def submit(self, job: Callable[[], None]) -> None:
        """Gives a job to a free thread, or to a new one. Without either it waits for a busy one."""
        self._claim_thread()
        self._jobs.put(job)

    def has_spare_thread(self) -> bool:
        """Tells whether a job would begin at once, on a thread that is there."""
        return self._spare > 0

    def _claim_thread(self) -> bool:
        """Finds the thread for one more job; False if the limits allow none.

        Raises:
            RuntimeError: it has no thread at all, and can't start one.
        """
        with self._lock:
            if self._spare <= 0:
                self._add_threads(until_spare=1)
            if not self._own:
                raise RuntimeError("can't start new thread")
            self._spare -= 1
            return self._spare >= 0 or len(self._own) == self._slots

    def reserve_thread(self) -> None:
        """Starts its first thread, before tools can take all that the limits allow."""
        with self._lock:
            self._add_threads(until_spare=1)

    def _add_threads(self, *, until_spare: int) -> None:
        """Does so as far as the limits allow. The caller holds the lock.

        In Python 3.11 a thread whose attempt has failed can't be interrupted any more. So after a
        failure, no attempt is made by a tool's thread.
        """
        is_tools_thread = threading.get_ident() in self._own
        if self._starter.is_pausing() or (self._starter.has_failed() and is_tools_thread):
            return
        while self._spare < until_spare and len(self._own) < self._slots:
            thread = self._starter.start(self._work, f"tool-{len(self._own) + 1}")
            if thread is None:
                return
            self._own.append(thread.ident)
            self._spare += 1

    def close(self) -> None:
        """Ends its threads."""
        with self._lock:
            for _ in self._own:
                self._jobs.put(None)

    def _work(self) -> None:
        with self._around_thread():
            self._run_jobs()

    def _run_jobs(self) -> None:
        while True:
            job = self._jobs.get()
            if job is None:
                return
            job()
            del job
            with self._lock:
                self._spare += 1


class LoopRunner:
    """Runs ``async def`` tools on the adapter's event loop."""

    def __init__(
        self,
        dispatcher: Scheduler,
        loop: ToolLoop,
        new_variables: Callable[[], contextvars.Context],
    ) -> None:
        """Starts nothing yet.

        Args:
            dispatcher: ends the calls.
            loop: where the tools run.
            new_variables: makes the context variables of a call.
        """
        self._new_variables = new_variables
        self._dispatcher = dispatcher
        self._loop = loop
        self._tasks: set[asyncio.Task[None]] = set()

    def start(self, call: Call) -> None:
        """Runs the call as a task."""
        loop = self._loop.start()
        loop.call_soon_threadsafe(self._spawn, loop, call)

    def _spawn(self, loop: asyncio.AbstractEventLoop, call: Call) -> None:
        task = loop.create_task(self._run_traced(call), context=self._new_variables())
        self._tasks.add(task)
        task.add_done_callback(functools.partial(self._forget, call))

    def _forget(self, call: Call, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if task.cancelled() and call.task is None:  # by another tool, before its first step
            self._spawn(task.get_loop(), call)

    async def _run_traced(self, call: Call) -> None:
        with tracing.of_call(call.request.metadata):
            await self._run(call)

    async def _run(self, call: Call) -> None:
        # The interrupt is set here, not in _spawn: a task that is cancelled before its first step
        # never runs, and _forget makes another.
        if call.link.closed:
            call.stop("cancelled")
        task = asyncio.current_task()
        if task is not None:
            call.interrupt_task(task, threading.get_ident())
        if call.reason is not None:
            self._dispatcher.finish(call, None, errors.Cancelled(call.reason))
            return
        refusal = self._dispatcher.refusal(call)
        if refusal is not None:
            self._dispatcher.finish(call, None, refusal)
            return
        call.begin()
        try:
            positional, named = call.prepare()
        except BaseException as e:  # noqa: BLE001  a hint's own code may raise anything
            call.started = 0.0
            self._dispatcher.finish(call, None, e)
            return
        value: Any = None
        failure: BaseException | None = None
        try:
            value = await run_async_tool(call, positional, named)
        except BaseException as e:  # noqa: BLE001  SystemExit too: a tool never ends its worker
            if call.in_child():
                end_child(e)
            failure = call.described(e)
        if call.in_child():
            end_child(None)
        self.finish(call, value, failure)

    def finish(self, call: Call, value: Any, failure: BaseException | None) -> None:
        """Ends a call in its task, without blocking the loop."""
        if call.ends_slowly():
            self._finish_in_thread(call, value, failure)
        else:
            self._dispatcher.finish(call, value, failure)

    def _finish_in_thread(self, call: Call, value: Any, failure: BaseException | None) -> None:
        """Ends a call that has a tempdir or threads, while the loop serves other calls."""
        # The result is encoded on the loop: other tasks may change it as soon as they run.
        payload, failure = call.settle(value, failure)
        finish = functools.partial(self._dispatcher.finish, call, Encoded(payload), failure)
        context = contextvars.copy_context()  # a record in the log names the call
        thread = threading.Thread(target=context.run, args=(finish,), name="tempdir", daemon=True)
        try:
            thread.start()
        except RuntimeError:  # the process can't have another thread
            finish()
