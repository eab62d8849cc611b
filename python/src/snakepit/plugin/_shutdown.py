"""The shutdown of a plugin: its reasons, and its steps in bounded time."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import logging
import os
import selectors
import signal
import socket
import sys
import threading
import time
import traceback
from enum import Enum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from types import FrameType

    from snakepit.plugin._hostwatch import HostWatch

# Seconds from the request to the end of the callbacks; a go-plugin host kills after two.
_CALLBACKS_TIMEOUT = 1.1
# The server and the flushing have this much longer each.
_STEP_TIMEOUT = 0.2
# How often the wait for the callbacks looks for the parent, in seconds.
_PARENT_CHECK = 0.25

# How long running calls may go on after SIGTERM, in seconds. The RPC Shutdown grants no time, as
# in go-plugin: the host closes its connection at once.
_TERM_GRACE = 0.8


class Reason(Enum):
    """Why a plugin ends."""

    SHUTDOWN = "shutdown"
    TERMINATED = "terminated"
    HOST_GONE = "host gone"
    ORPHANED = "orphaned"
    STOPPED = "stopped"


class Shutdown:
    """Waits on its own thread for a reason to end, and ends the process.

    Each step runs on its own thread and is abandoned when its time is over. So Python code can't
    delay the end, unless it never releases the interpreter's lock. Where the limits allow no
    thread, the steps run without a time limit in a guarded process, and not at all in another.
    """

    def __init__(
        self,
        watch: HostWatch,
        callbacks: Sequence[Callable[[], object]],
        stop_server: Callable[[float], None],
        clean_up: Callable[[], None],
        loop: asyncio.AbstractEventLoop,
    ) -> None:
        """Prepares the thread; start starts it.

        Args:
            watch: tells whether the host is gone.
            callbacks: functions to run first; the list may grow until then.
            stop_server: ends the server, leaving running calls the given seconds; may block.
            clean_up: removes files; quick.
            loop: where callbacks that are ``async def`` run.
        """
        self._watch = watch
        self._stop_server = stop_server
        self._clean_up = clean_up
        self._callbacks = callbacks
        self._loop = loop
        # A byte wakes the thread. A signal handler can send one safely.
        self._wake_receiver, self._wake_sender = socket.socketpair()
        self._wake_receiver.setblocking(False)
        self._wake_sender.setblocking(False)
        self._reason: Reason | None = None
        self._grace = 0.0
        self.callbacks_timeout = _CALLBACKS_TIMEOUT
        """How many seconds the callbacks share."""
        self._mask = threading.local()

    def start(self) -> None:
        """Starts the thread, and listens to signals when called on the main thread."""
        threading.Thread(target=self._run, name="plugin-shutdown", daemon=True).start()
        if threading.current_thread() is threading.main_thread():
            self._listen_to_signals()
            if hasattr(os, "register_at_fork"):
                os.register_at_fork(
                    before=self._block_signals,
                    after_in_parent=self._unblock_signals,
                    after_in_child=self._reset_in_child,
                )

    def request(self, reason: Reason, grace: float = 0.0) -> None:
        """Asks for the end; from any thread, and from signal handlers."""
        if self._reason is None:
            self._grace = grace
            self._reason = reason
        self.wake()

    def wake(self) -> None:
        """Wakes the thread to check its conditions."""
        with contextlib.suppress(OSError):  # the buffer is full, so the thread wakes anyway
            self._wake_sender.send(b"\0")

    def _listen_to_signals(self) -> None:
        ignore_interrupts()
        signal.signal(signal.SIGTERM, self._on_term)
        # The handler runs only when the main thread is free; the wake-up byte is sent at once.
        with contextlib.suppress(ValueError):
            signal.set_wakeup_fd(self._wake_sender.fileno(), warn_on_full_buffer=False)

    def _on_term(self, _number: int, _frame: FrameType | None) -> None:
        self.request(Reason.TERMINATED, _TERM_GRACE)

    # A forked child inherits the handlers and descriptors, so SIGTERM to the child would end its
    # parent. SIGTERM is blocked until the child has reset them.

    def _block_signals(self) -> None:
        self._mask.kept = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})

    def _unblock_signals(self) -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, self._mask.kept)

    def _reset_in_child(self) -> None:
        # The thread that forked is the child's main thread.
        if signal.getsignal(signal.SIGTERM) == self._on_term:
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            signal.signal(signal.SIGINT, signal.default_int_handler)
        self._wake_receiver.close()
        self._wake_sender.close()
        self._unblock_signals()

    def _run(self) -> None:
        with selectors.DefaultSelector() as selector:
            selector.register(self._wake_receiver, selectors.EVENT_READ)
            pidfd = self._watch.pidfd
            if pidfd is not None:
                selector.register(pidfd, selectors.EVENT_READ)
            while self._reason is None:
                for key, _ in selector.select(self._watch.pause()):
                    if key.fileobj is self._wake_receiver:
                        self._read_wakes()
                    else:
                        selector.unregister(key.fileobj)
                self._check_host()
        self._end(self._reason)

    def _read_wakes(self) -> None:
        with contextlib.suppress(OSError):
            if signal.SIGTERM in self._wake_receiver.recv(4096):  # from set_wakeup_fd
                self.request(Reason.TERMINATED, _TERM_GRACE)

    def _check_host(self) -> None:
        with contextlib.suppress(OSError):  # out of descriptors, for example: try again later
            if self._watch.gone(time.monotonic()):
                self.request(Reason.ORPHANED if self._watch.guarded else Reason.HOST_GONE)

    def _end(self, reason: Reason) -> None:
        if reason is not Reason.ORPHANED:  # an orphan ends without callbacks
            reason = self._end_in_order(reason)
        self._clean_up()
        if reason in {Reason.HOST_GONE, Reason.ORPHANED} and _leads_its_group():
            os.killpg(0, signal.SIGKILL)  # this process is in the group
        os._exit(0)

    def _end_in_order(self, reason: Reason) -> Reason:
        """Runs the steps; gives the reason, which the end of the host may change meanwhile."""
        began = time.monotonic()
        extra = self._grace if reason is Reason.STOPPED else 0.0
        try:
            reason = self._await_callbacks(reason)
        except RuntimeError:  # no new thread can be started
            self._end_without_threads()
            is_orphaned = self._watch.guarded and self._watch.parent_has_ended()
            return Reason.ORPHANED if is_orphaned else reason
        with contextlib.suppress(RuntimeError):  # as above
            if reason is Reason.ORPHANED:
                return reason
            end = min(began + self.callbacks_timeout, time.monotonic() + _CALLBACKS_TIMEOUT) + extra
            if reason is not Reason.HOST_GONE:  # a host that is gone needs no answer
                _bounded(lambda: self._stop_server(self._grace), end + _STEP_TIMEOUT)
            _bounded(_flush, end + 2 * _STEP_TIMEOUT)
        return reason

    def _end_without_threads(self) -> None:
        """Nothing here can limit the time of the steps, so they run only under a guard."""
        if self._watch.guarded:
            self._run_callbacks()
            with contextlib.suppress(Exception):  # the process must end
                _flush()
            return
        with contextlib.suppress(OSError):
            os.write(
                2, b"snakepit: no thread can be started, so the process ends without clean-up\n"
            )

    def _await_callbacks(self, reason: Reason) -> Reason:
        thread = threading.Thread(target=self._run_callbacks, daemon=True)
        thread.start()
        given = _CALLBACKS_TIMEOUT if reason is Reason.HOST_GONE else self.callbacks_timeout
        end = time.monotonic() + given
        while thread.is_alive():
            left = end - time.monotonic()
            if left <= 0:
                break
            thread.join(min(left, _PARENT_CHECK))
            # A parent that is gone can't kill this process if a callback never returns.
            if reason not in {Reason.HOST_GONE, Reason.ORPHANED} and self._watch.parent_has_ended():
                reason = Reason.ORPHANED if self._watch.guarded else Reason.HOST_GONE
                end = min(end, time.monotonic() + _CALLBACKS_TIMEOUT)
            if reason is Reason.ORPHANED:
                break
        return reason

    def _run_callbacks(self) -> None:
        for callback in list(self._callbacks):
            try:
                result = callback()
                if inspect.iscoroutine(result):
                    asyncio.run_coroutine_threadsafe(result, self._loop).result()
            except BaseException:  # noqa: BLE001  the other callbacks run, and the process ends
                traceback.print_exc()


def _bounded(work: Callable[[], object], until: float) -> None:
    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    thread.join(max(0.0, until - time.monotonic()))


def _flush() -> None:
    # multiprocessing ends its children by atexit, which os._exit doesn't run.
    multiprocessing = sys.modules.get("multiprocessing")
    if multiprocessing is not None:
        for child in multiprocessing.active_children():
            child.kill()
    # A stuck thread may hold one of these locks; the caller doesn't wait for ever.
    logging.shutdown()
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(Exception):
            stream.flush()


def ignore_interrupts() -> None:
    """Makes this process ignore SIGINT, but not the programs that it starts; on the main thread.

    A terminal's Ctrl-C reaches the whole group, and only the host acts on it. SIG_IGN would stay
    after exec, and then nobody could end a program by SIGINT.
    """
    signal.signal(signal.SIGINT, lambda _number, _frame: None)
    signal.siginterrupt(signal.SIGINT, False)  # C code that waits in the kernel goes on


def _leads_its_group() -> bool:
    return hasattr(os, "getpgrp") and os.getpgrp() == os.getpid()
