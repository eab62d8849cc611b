"""Stacks that faulthandler writes, which needs neither the interpreter's lock nor a live lane."""

from __future__ import annotations

import contextlib
import faulthandler
import functools
import os
import signal
from typing import Final

from snakepit._process.patches import exits

# Linux never sends it.
_SIGNAL: Final = getattr(signal, "SIGSTKFLT", None)


def print_during_start() -> None:
    """Makes the signal by which a host asks what a slow start is doing print the stack.

    It's the stack of the thread that gets the signal, mostly the main one: those of others change
    while they are read.
    """
    if _SIGNAL is not None:
        with contextlib.suppress(RuntimeError, ValueError, AttributeError):  # no standard error
            faulthandler.register(_SIGNAL, all_threads=False)


@functools.cache
def open_file() -> int | None:
    """Opens the host's file for stacks, once; None if there is none."""
    try:
        return os.open(os.environ.get("SNAKEPIT_WORKER_STACKS", ""), os.O_WRONLY | os.O_APPEND)
    except OSError:
        return None


def write_in_service() -> bool:
    """Makes the signal and os._exit write to the host's file; False: there is none.

    Must be called on the main thread. That blocks the signal from now on, and so do the threads of
    tools, since it would cut their system calls short.
    """
    if _SIGNAL is None:
        return False
    faulthandler.unregister(_SIGNAL)
    fd = open_file()
    if fd is None:
        return False
    faulthandler.register(_SIGNAL, fd, all_threads=True)
    signal.pthread_sigmask(signal.SIG_BLOCK, [_SIGNAL])
    exits.install(fd)
    return True
