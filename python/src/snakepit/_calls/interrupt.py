"""Interrupts a running tool from another thread.

On the main thread the interrupt is a signal whose handler raises: that ends sleeps, locks and
system calls. In other threads it's an asynchronous exception, which waits for the next bytecode.
Tools that are ``async def`` are cancelled as tasks instead.

An interrupted library can be left in a bad state, as by Ctrl-C: ``threading.Condition``, for
example, in the middle of its own bookkeeping. Tools that can't allow that set
``cancel="cooperative"``.
"""

from __future__ import annotations

import contextlib
import functools
import operator
import signal
import sys
import threading
import time
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final, Self

from typing_extensions import override

from snakepit.errors import Cancelled

if TYPE_CHECKING:
    from asyncio import Task
    from collections.abc import Callable
    from types import FrameType, TracebackType

# SIGURG is ignored by default, so it doesn't kill a process without our handler.
SIGNAL: Final = getattr(signal, "SIGURG", None)
# The pause before an interrupt is sent again, in seconds.
_REPEAT: Final = 0.005

watchers: Final[list[Callable[[Token], None]]] = []
"""Each gets a token before its interrupt is sent, as ``_process.patches.finalizers`` does."""

ending_tasks: Final[set[object]] = set()
"""The tasks whose tools have ended, and whose resources are ending."""


def cancel_task(task: Task[Any]) -> None:
    """Interrupts an ``async def`` tool, but not the end of its resources. It runs on their loop."""
    if task not in ending_tasks:
        task.cancel()


class _Helper(threading.local):
    token: Token | None = None
    """The token of this thread, if ``ctx.thread`` has started it."""


_helper: Final = _Helper()


class Token:
    """Decides whether the tool that runs in one thread may be interrupted right now.

    Three rules hold. The interrupt is raised only in the tool's own code: SDK calls mask it. It's
    never raised after the tool has returned: disarm swallows a late one. It's raised at most once,
    so the tool's clean-up isn't interrupted.
    """

    __slots__ = ("_lock", "_masked", "_send", "armed", "raised", "reason", "sent", "thread")

    def __init__(self, send: Callable[[], bool]) -> None:
        """Makes a token, not armed yet, for a tool that will run in this thread.

        Args:
            send: sends the interrupt to this thread. It returns False for a signal, whose handler
                calls raise_here, and True for an asynchronous exception.
        """
        self._lock = threading.Lock()
        self._send = send
        self.thread = threading.get_ident()
        self._masked = 0
        self.armed = False
        self.reason: str | None = None
        self.sent = False
        """An asynchronous exception is on its way."""
        self.raised = False

    def end_waits(self) -> None:
        """Lets the interrupt end a wait for a queue, an event or a future, as a signal does."""
        if self.thread != threading.main_thread().ident:
            self._send = functools.partial(_interrupt_wait, self.thread)

    def bind_helper(self) -> None:
        """Gives the token, not armed yet, to this thread, which works for a tool."""
        self.thread = threading.get_ident()
        self.end_waits()
        _helper.token = self

    def request(self, reason: str) -> None:
        """Asks for the interrupt; from any thread."""
        with self._lock:
            if self.reason is not None:
                return
            for watch in watchers:
                watch(self)
            self.reason = reason
            if self.armed and not self._masked and not self.raised:
                self.sent = self._send()

    def resend(self) -> bool:
        """Sends a pending interrupt again; True while another attempt may help.

        A signal that arrives just before a thread blocks in the kernel interrupts nothing. Under
        load that is frequent: by blocking, the thread gives the interpreter's lock to the thread
        that sends the signal.
        """
        with self._lock:
            if self.reason is None or self.raised or self.sent or not self.armed:
                return False
            if not self._masked:
                self.sent = self._send()
            return not self.sent

    def repeat(self) -> None:
        """Sends an interrupt again that never reached the tool. It blocks until that is sent."""
        time.sleep(_REPEAT)  # the thread leaves the finalizer meanwhile
        with self._lock:
            self.sent = self.raised = False
        while self.resend():
            time.sleep(_REPEAT)

    def raise_here(self) -> None:
        """Raises Cancelled if that's allowed now. The signal's handler calls it."""
        if self.armed and self.reason is not None and not self._masked and not self.raised:
            self.raised = True
            raise Cancelled(self.reason)

    def spend(self) -> None:
        """Counts a Cancelled that the SDK is about to raise in this thread as the interrupt."""
        if threading.get_ident() == self.thread:
            with self._lock:
                if not self.sent:  # one that is on its way arrives first
                    self.raised = True

    def arm(self) -> None:
        """Allows the interrupt, and raises it if it was requested before."""
        with self._lock:
            self.armed = True
        self.raise_here()

    def disarm(self) -> None:
        """Forbids the interrupt from now on, and swallows one that was sent already."""
        while True:
            try:
                with self._lock:
                    self.armed = False
                    late = self.sent and not self.raised
                    self.sent = False
                if late:
                    _clear_async_exception()
            except Cancelled:
                continue  # the interrupt arrived here
            return

    def __enter__(self) -> Self:
        """Masks the interrupt while the SDK works for the tool."""
        if threading.get_ident() == self.thread:
            with self._lock:
                self._masked += 1
        elif _helper.token is not None:  # other threads of the tool aren't interrupted
            _helper.token.__enter__()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        raised: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if threading.get_ident() != self.thread:
            if _helper.token is not None:
                _helper.token.__exit__(kind, raised, traceback)
            return
        with self._lock:
            self._masked -= 1
        if self.reason is not None and raised is None and not self.sent:
            self.raise_here()


NO_TOOL: Final = Token(lambda: False)
"""Stands for the token of an ``async def`` tool, and masks only the interrupts of its threads."""
NO_TOOL.thread = 0


def run(token: Token, body: Callable[[], Any]) -> tuple[Any, BaseException | None]:
    """Runs a tool's body so that an interrupt can end it, but none of the code around it.

    Returns:
        The result and None, or None and the exception.
    """
    ended = False
    value: Any = None
    failure: BaseException | None = None
    try:
        try:
            token.arm()
            value = body()
            ended = True
        except BaseException as e:  # noqa: BLE001  SystemExit too: a tool never ends its worker
            failure = e
        token.disarm()
    except Cancelled as e:  # raised between the body's end and disarm
        token.disarm()
        if not ended and failure is None:
            failure = e
    if issubclass(type(failure), Cancelled):
        token.raised = True
    return (None, failure) if failure is not None else (value, None)


# In the main thread: a signal.


class _SignalToken(Token):
    """Is armed and masked without a lock: the signal's handler runs in the tool's thread."""

    __slots__ = ()

    @override
    def arm(self) -> None:
        self.armed = True
        if self.reason is not None:
            self.raise_here()

    @override
    def disarm(self) -> None:
        self.armed = False

    @override
    def __enter__(self) -> Self:
        if threading.get_ident() != self.thread:
            return super().__enter__()
        self._masked += 1
        return self

    @override
    def __exit__(
        self,
        kind: type[BaseException] | None,
        raised: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if threading.get_ident() != self.thread:
            super().__exit__(kind, raised, traceback)
            return
        self._masked -= 1
        if self.reason is not None and raised is None:  # read last: request sets it first
            self.raise_here()


class SignalInterrupt:
    """Interrupts the main thread."""

    def __init__(self) -> None:
        """Installs the handler; must be called on the main thread."""
        self.current: Token | None = None
        """The token of the tool that runs."""
        self._thread = threading.get_ident()
        if SIGNAL is not None:
            signal.signal(SIGNAL, self._handle)

    def token(self) -> Token:
        """Makes the token of the tool that the main thread is about to run."""
        self.current = _SignalToken(self._send)
        return self.current

    def _send(self) -> bool:
        if SIGNAL is not None:
            signal.pthread_kill(self._thread, SIGNAL)
        return False  # resend may be needed

    def _handle(self, _number: int, _frame: FrameType | None) -> None:
        token = self.current
        if token is not None:
            token.raise_here()


# In other threads: an asynchronous exception.


def prepare_threads() -> None:
    """Imports what the interrupt of a thread needs, before the first tool runs.

    Beside busy threads an import takes seconds: each of its reads gives up the interpreter's lock.
    The thread that reads the lane would make it at the first cancel, and read nothing meanwhile.
    """
    import_module("ctypes")


def thread_token() -> Token:
    """Makes a token for a tool that is about to run in this thread."""
    thread = threading.get_ident()
    return Token(lambda: _set_async_exception(thread, Cancelled))


def _set_async_exception(thread: int, kind: type[BaseException]) -> bool:
    import ctypes  # noqa: PLC0415  workers with one slot don't need it

    what = ctypes.py_object(kind)
    count: int = ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), what)
    return count == 1


def _interrupt_wait(thread: int) -> bool:
    """Sends the asynchronous exception, and wakes the thread if it waits for a Condition.

    Queues, events and futures wait there, each time on a new lock. The thread raises as soon as it
    has that lock, so it never takes the wake-up for a notification.
    """
    import ctypes  # noqa: PLC0415  as above

    set_exception = ctypes.pythonapi.PyThreadState_SetAsyncExc
    send = functools.partial(set_exception, ctypes.c_ulong(thread), ctypes.py_object(Cancelled))
    steps: list[Callable[[], Any]] = [sys._current_frames, send]  # noqa: SLF001  documented
    # No bytecode runs between the steps, so the thread can't begin another wait there.
    frames, count = map(operator.call, steps)
    frame = frames.get(thread)
    frames.clear()  # it has this frame too, and the cycle would keep the variables of all threads
    if frame is not None and frame.f_code is threading.Condition.wait.__code__:
        with contextlib.suppress(KeyError, RuntimeError):  # it isn't waiting yet, or any more
            frame.f_locals["waiter"].release()
    return bool(count == 1)


class _Withdrawn(BaseException):
    """Takes the place of an asynchronous exception that mustn't be raised any more."""


def _clear_async_exception() -> None:
    """Replaces it. After one was only removed, Python 3.11 hangs in a function that it profiles."""
    try:
        _set_async_exception(threading.get_ident(), _Withdrawn)
        while True:
            pass  # Python raises it at the latest when this loop jumps back
    except _Withdrawn:
        return
