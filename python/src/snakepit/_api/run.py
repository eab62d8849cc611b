"""Runs a program to its end for a call, as ``subprocess.run`` does."""

from __future__ import annotations

import asyncio
import contextvars
import io
import os
import select
import subprocess
import threading
import time
from concurrent.futures import Future
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from snakepit._api.children import STEP, Process

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._api.children import Children


def run(
    children: Children,
    *args: Any,
    input: Any = None,  # noqa: A002  the name in subprocess.run
    capture_output: bool = False,
    timeout: float | None = None,
    check: bool = False,
    **options: Any,
) -> subprocess.CompletedProcess[Any]:
    """Does what subprocess.run does, for a call."""
    if input is not None:
        if options.get("stdin") is not None:
            raise ValueError("stdin and input can't both be given")
        options["stdin"] = subprocess.PIPE
    if capture_output:
        if options.get("stdout") is not None or options.get("stderr") is not None:
            raise ValueError("stdout and stderr can't be given with capture_output")
        options["stdout"] = options["stderr"] = subprocess.PIPE
    # The end of the call ends the process, and with it the wait. So no interrupt is needed, and
    # none can leave the process half-way.
    with children.owner.mask_interrupt(), Process(children, *args, **options) as process:
        out, err = _communicate(process, children, input, timeout)
    children.owner.check_running()
    status = process.returncode
    if check and status:
        raise subprocess.CalledProcessError(status, process.args, out, err)
    return subprocess.CompletedProcess(process.args, status, out, err)


def _communicate(
    process: Process, children: Children, data: Any, timeout: float | None
) -> tuple[Any, Any]:
    """Writes the input and reads the output until the process has ended."""
    writer: threading.Thread | None = None
    try:
        if data is not None:
            writer = _write_input(process, data)
        return _read_output(process, children, timeout)
    except BaseException:
        process.reap()
        raise
    finally:
        if writer is not None:
            writer.join()  # it ends with the process


def _read_output(process: Process, children: Children, timeout: float | None) -> tuple[Any, Any]:
    end = None if timeout is None else time.monotonic() + timeout
    while True:
        step = STEP if end is None else max(0.0, min(STEP, end - time.monotonic()))
        try:
            return process.communicate(timeout=step)
        except subprocess.TimeoutExpired as e:
            # When the process has exited, poll kills the rest of its group. A process that has
            # moved to another group may still hold the output open.
            if process.poll() is not None:
                children.owner.check_running()
            if end is not None and time.monotonic() >= end:
                e.timeout = timeout or 0.0
                raise


def _write_input(process: Process, data: Any) -> threading.Thread:
    """Writes a process's input in a thread of its own, and closes it.

    ``communicate`` can't do it: after a timeout it writes no more of its input.
    """
    pipe: Any = process.stdin
    if isinstance(pipe, io.TextIOWrapper):
        data = data.encode(pipe.encoding, pipe.errors)
    args = process, pipe, memoryview(data).cast("B")
    writer = threading.Thread(target=_write, args=args, name="program-input", daemon=True)
    writer.start()
    process.stdin = None  # the thread owns the pipe from now on
    return writer


def _write(process: Process, pipe: Any, data: memoryview) -> None:
    with suppress(OSError), pipe:  # a program needn't read its input
        os.set_blocking(pipe.fileno(), False)
        writable = select.poll()
        writable.register(pipe, select.POLLOUT)
        # A process that has left the group may hold the pipe open, and never read it.
        while data and process.returncode is None:
            if writable.poll(STEP * 1000):
                data = data[os.write(pipe.fileno(), data) :]


async def arun(children: Children, *args: Any, **options: Any) -> subprocess.CompletedProcess[Any]:
    """Does what run does, on an event loop. A cancel of the task ends the process too."""
    with children.part() as part:
        return await _in_thread(lambda: run(part, *args, **options))


async def _in_thread(
    work: Callable[[], subprocess.CompletedProcess[Any]],
) -> subprocess.CompletedProcess[Any]:
    """Runs a program in a new thread.

    The event loop's own threads are few, and it needs them to look up names: programs that run for
    long would take them all.
    """
    future: Future[subprocess.CompletedProcess[Any]] = Future()
    future.set_running_or_notify_cancel()  # the thread sets its result even after a cancel

    def fulfil(future: Future[subprocess.CompletedProcess[Any]]) -> None:
        try:
            future.set_result(work())
        except BaseException as e:  # noqa: BLE001  it's raised in the task
            future.set_exception(e)
        del future  # its exception leads to this frame

    context = contextvars.copy_context()
    threading.Thread(target=context.run, args=(fulfil, future), name="program", daemon=True).start()
    try:
        return await asyncio.wrap_future(future)
    finally:
        del future  # as above
