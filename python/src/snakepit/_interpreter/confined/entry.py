"""The first steps of the worker's child: it leaves the worker behind, and enters the sandbox."""

from __future__ import annotations

import faulthandler
import gc
import importlib
import os
import signal
import sys
import traceback
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NoReturn

from snakepit._interpreter import messages, packets
from snakepit._interpreter.confined import kernel
from snakepit._interpreter.confined.supervisor import Supervisor
from snakepit._process.patches import logs
from snakepit._sandbox.policy import SandboxError
from snakepit._sessions import readtargets
from snakepit._sessions.memory import files

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable

    from snakepit._sandbox.policy import Policy


def import_ahead() -> None:
    """Does in a forkserver what each session would do."""
    if sys.platform == "linux":
        importlib.import_module("snakepit._sandbox.confine")


def run(
    worker: socket.socket, pipes: tuple[int, int], folder: Path, policy: Policy | None
) -> NoReturn:
    """Becomes the supervisor.

    Args:
        worker: the socket to the worker.
        pipes: they become standard output and error.
        folder: the session's folder.
        policy: None if the sandbox is off.
    """
    status = 1
    try:
        gc.freeze()  # a collection would copy the pages that all sessions share
        try:
            narrow = _enter([worker.fileno(), *pipes], folder, policy)
        except (SandboxError, OSError) as e:
            os.write(pipes[1], str(e).encode(errors="replace")[:4096])
            packets.send(worker, messages.FAILED)
            os._exit(1)
        for target in readtargets.bound.values():
            packets.send(worker, target.encode())
        for number, pipe in enumerate(pipes, 1):
            os.dup2(pipe, number)
            os.close(pipe)
        _forget_worker()
        cpu_seconds = 0 if policy is None else policy.cpu_seconds
        folder = Path.cwd()  # a sandbox may have another name for it
        Supervisor(worker, partial(kernel.run, narrow, folder, cpu_seconds)).run()
        status = 0
    except BaseException:  # noqa: BLE001  the child mustn't go on as a worker
        traceback.print_exc()
    finally:
        os._exit(status)


def _enter(keep: list[int], folder: Path, policy: Policy | None) -> Callable[[], None] | None:
    """Gives the function that puts the supervisor out of a kernel's reach, if there is one."""
    if policy is None:
        _leave_unconfined(keep, folder)
        return None
    from snakepit._sandbox import confine  # noqa: PLC0415  only Linux has it

    files.folder_limit = policy.folder_size
    return partial(confine.narrow, policy, confine.enter(policy, keep, is_adopted=True))


def _leave_unconfined(keep: list[int], folder: Path) -> None:
    null = os.open(os.devnull, os.O_RDWR)
    # Closed descriptors would be reused while old objects name them.
    for fd in {int(entry.name) for entry in Path("/dev/fd").iterdir()} - {null, *keep}:
        os.dup2(null, fd, inheritable=fd <= 2)
    for name in list(os.environ):
        if name.startswith(("SNAKEPIT_", "PLUGIN_")) and name != "SNAKEPIT_WORKER_TOKEN":
            del os.environ[name]
    os.chdir(folder)


def _forget_worker() -> None:
    logs.uninstall()
    faulthandler.disable()
    for number in signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP}:
        if number not in (
            signal.SIGILL,
            signal.SIGABRT,
            signal.SIGFPE,
            signal.SIGBUS,
            signal.SIGSEGV,
        ):
            faulthandler.unregister(number)
    # As process 1 of a namespace, the supervisor gets no signal for which it has no handler.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
