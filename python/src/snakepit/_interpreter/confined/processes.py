"""Forks, kills and waits, so that no signal can reach a process that isn't ours."""

from __future__ import annotations

import contextlib
import ctypes
import os
import signal
import sys
import time
import warnings
from typing import TYPE_CHECKING, Final

from snakepit._sessions.memory import clone

if TYPE_CHECKING:
    from collections.abc import Iterator

IS_LINUX: Final = sys.platform == "linux"
libc: Final = ctypes.CDLL(None)

_PR_SET_PDEATHSIG: Final = 1
_PR_SET_CHILD_SUBREAPER: Final = 36
# A process computes if it uses so much CPU time, in seconds, within so many short pauses.
_COMPUTING: Final = 0.005
_PAUSES: Final = 10
_PAUSE: Final = 0.01
_SHORT_PAUSE: Final = 0.0005


def adopt_orphans() -> None:
    """Makes this process the parent of those descendants whose own parent has ended."""
    if IS_LINUX:
        libc.prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def end_with_parent() -> None:
    """Makes the system kill this process when its present parent ends."""
    if IS_LINUX:
        libc.prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0)


def fork() -> int:
    """Is os.fork without its warning of threads, which would be in the next cell's output."""
    with warnings.catch_warnings(action="ignore"):
        return os.fork()


def fork_group() -> int:
    """Forks a child that leads a new process group as soon as either process goes on."""
    pid = fork()
    with contextlib.suppress(OSError):  # the child has ended already
        os.setpgid(pid, pid)
    return pid


def ended_children() -> Iterator[int]:
    """Gives each child that has ended. The caller reaps it before it takes the next."""
    with contextlib.suppress(ChildProcessError):
        while IS_LINUX:
            found = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            if found is None:
                return
            yield found.si_pid


def is_child(pid: int) -> bool:
    """Tells whether a number is that of a child, which keeps it until it's reaped."""
    try:
        os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except OSError:
        return False
    return True


def is_running_child(pid: int) -> bool:
    """Tells whether a child runs, and reaps it if it has ended."""
    try:
        return pid > 0 and os.waitpid(pid, os.WNOHANG)[0] == 0
    except ChildProcessError:
        return False


def is_computing(child: int) -> bool:
    """Watches a child's CPU time for up to a tenth of a second."""
    if not IS_LINUX:
        return False
    start = clone.cpu_time(child)
    for _ in range(_PAUSES):
        time.sleep(_PAUSE)
        if clone.cpu_time(child) - start > _COMPUTING:
            return True
    return False


def can_be_stopped(child: int) -> bool:
    """Stops a child. One that is dying can't be, though it may be no zombie yet.

    After a tenth of a second the answer is no.
    """
    if not IS_LINUX or child <= 0:
        return False
    end = time.monotonic() + _PAUSES * _PAUSE
    with contextlib.suppress(OSError):
        os.kill(child, signal.SIGSTOP)
        while time.monotonic() < end:
            found = os.waitid(os.P_PID, child, os.WEXITED | os.WSTOPPED | os.WNOHANG | os.WNOWAIT)
            if found is not None:
                return found.si_code == os.CLD_STOPPED
            time.sleep(_SHORT_PAUSE)
    return False


def end_by(child: int, number: int) -> None:
    """Sends a child a signal, and gives it a tenth of a second to die. It isn't reaped."""
    if not IS_LINUX or child <= 0:
        return
    end = time.monotonic() + _PAUSES * _PAUSE
    with contextlib.suppress(OSError):
        os.kill(child, number)
        while time.monotonic() < end:
            if os.waitid(os.P_PID, child, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                return
            time.sleep(_SHORT_PAUSE)


def end_with_group(child: int) -> int:
    """Kills a child and the group that it leads, reaps the child, and gives its exit code."""
    for target in (-child, child):
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.kill(target, signal.SIGKILL)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
