"""Forks a worker without the knowledge of its libraries.

``os.fork`` isn't fit for a worker whose other calls go on. It runs the handlers of pthread_atfork:
that of OpenBLAS ends its threads, and never returns if one of them is at work. And its child is the
adapter's to wait for, so its number could be another process's by the time it's killed.

The system call clone runs no handlers. Its child sends no SIGCHLD, ``os.wait`` doesn't see it, and
it stays until it's reaped here. The price is that the child may find a lock of malloc taken, and
hang. child.py watches for that.
"""

from __future__ import annotations

import contextlib
import ctypes
import errno
import gc
import os
import signal
import sys
import time
from functools import cache, partial
from itertools import chain, pairwise, tee
from operator import call
from typing import TYPE_CHECKING, Final, cast

from snakepit._sessions import forkhook

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_CLONE: Final = {"x86_64": 56, "aarch64": 220}
_CLOSE_RANGE: Final = 436  # since Linux 5.9
_PR_SET_PDEATHSIG: Final = 1
_NO_DESCRIPTOR: Final = 1 << 31
_WALL: Final = 0x40000000  # waits for a child that sends no SIGCHLD

can_kill_children = True
"""Is False in a sandbox on a kernel before 6.12, where a child that hangs would stay."""


@cache
def is_supported() -> bool:
    """Tells whether this system can fork in this way."""
    is_known = sys.platform == "linux" and os.uname().machine in _CLONE and sys.maxsize > 1 << 32
    has_lock = getattr(sys, "_is_gil_enabled", lambda: True)()
    if not (can_kill_children and is_known and has_lock and sys.implementation.name == "cpython"):
        return False
    closes_nothing = _longs(_CLOSE_RANGE, _NO_DESCRIPTOR, _NO_DESCRIPTOR, 0)
    return bool(ctypes.PyDLL(None).syscall(*closes_nothing) == 0)


def fork(job: Callable[[], object], keep: Iterable[int]) -> int:
    """Runs a job in a child, which is killed when this thread ends, and gives its pid.

    Args:
        job: must end by os._exit. It runs without signals and garbage collections.
        keep: the descriptors that the child has.

    Raises:
        OSError: the kernel refuses.
    """
    library = ctypes.PyDLL(None, use_errno=True)  # PyDLL keeps the interpreter's lock
    before, after_in_parent, after_in_child = (
        ctypes.PYFUNCTYPE(None)((f"PyOS_{name}", ctypes.pythonapi))
        for name in ("BeforeFork", "AfterFork_Parent", "AfterFork_Child")
    )
    clone = partial(library.syscall, *_longs(_CLONE[os.uname().machine], 0, 0, 0, 0, 0))
    null = os.open(os.devnull, os.O_RDWR)
    gaps = pairwise((2, *sorted(keep), _NO_DESCRIPTOR))
    # Until after_in_child, the child must not give up the interpreter's lock, as os.close would.
    in_child: list[Callable[[], object]] = [
        partial(library.prctl, *_longs(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)),
        *(partial(library.dup2, null, standard) for standard in range(3)),
        # after_in_child frees the other threads' locals, whose connections must stay unharmed.
        *(partial(library.syscall, *_longs(_CLOSE_RANGE, a + 1, b - 1, 0)) for a, b in gaps),
        gc.disable,
        partial(forkhook.jobs.append, job),
        after_in_child,
        partial(os._exit, 1),
    ]
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    try:
        pid = _without_bytecode(before, clone, in_child, [after_in_parent])
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        os.close(null)
    if pid < 0:
        number = ctypes.get_errno() or errno.EAGAIN
        raise OSError(number, os.strerror(number))
    return pid


def has_ended(pid: int) -> bool:
    """Tells whether a child has ended, and leaves it to be reaped."""
    try:
        return os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT | _WALL) is not None
    except ChildProcessError:
        return True


def cpu_time(pid: int) -> float:
    """Gives the seconds that a process has computed on Linux; 0 if it's gone."""
    try:
        return time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid makes it
    except OSError:
        return 0.0


def end(pid: int) -> None:
    """Kills a child, and reaps it."""
    if not has_ended(pid):
        os.kill(pid, signal.SIGKILL)
    with contextlib.suppress(ChildProcessError):
        os.waitpid(pid, _WALL)


def _longs(*numbers: int) -> list[ctypes.c_long]:
    return [ctypes.c_long(number) for number in numbers]


def _without_bytecode(
    before: Callable[[], object],
    clone: Callable[[], int],
    in_child: list[Callable[[], object]],
    in_parent: list[Callable[[], object]],
) -> int:
    """Calls before and clone, and then the steps of the child or those of the parent.

    Only iterators run between these functions. At a bytecode the child would hand the interpreter's
    lock to a thread that it doesn't have, and wait for ever.
    """
    pids, pids_again = tee(map(call, [clone]))
    steps = chain.from_iterable(map({0: in_child}.get, pids_again, [in_parent]))
    results = list(chain(map(call, [before]), pids, map(call, steps)))
    return cast("int", results[1])
