"""What goes on in a session between its cells: threads, signal handlers and programs."""

from __future__ import annotations

import contextlib
import gc
import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Collection

NO_THREADS: Final = b"0"
NEEDLESS_THREADS: Final = b"1"
NEEDED_THREADS: Final = b"2"
# After a fork the first starts its threads anew, and the others wait for theirs for ever.
_FORK_WELL: Final = ("pyarrow",)
_FORK_BADLY: Final = ("polars", "torch", "tensorflow", "jax", "onnxruntime", "numba", "tokenizers")
_SIGNALS: Final = tuple(signal.valid_signals())


def has_python_threads() -> bool:
    """Tells whether a thread other than the kernel's own runs Python code."""
    # The frames also show the threads that the module threading hasn't started.
    return threading.active_count() > 1 or len(sys._current_frames()) > 1  # noqa: SLF001


def has_signal_handlers() -> bool:
    """Tells whether a signal would run a cell's code."""
    handlers = map(signal.getsignal, _SIGNALS)
    return any(callable(found) and found is not signal.default_int_handler for found in handlers)


def count_threads() -> int | None:
    """Counts all threads of this process; None if the system doesn't tell."""
    try:
        return Path("/proc/self/task").stat().st_nlink - 2
    except OSError:
        return None


def native_threads() -> bytes:
    """Judges the threads that have outlasted a fork, at which OpenBLAS ends its own."""
    if count_threads() == 1:
        return NO_THREADS
    loaded = sys.modules.keys()
    has_openmp = "sklearn" in loaded and os.environ.get("OMP_NUM_THREADS") != "1"
    if has_openmp or not loaded.isdisjoint(_FORK_BADLY) or loaded.isdisjoint(_FORK_WELL):
        return NEEDED_THREADS
    return NEEDLESS_THREADS


def time_of_other_threads() -> tuple[int, int]:
    """Gives a lower and an upper bound of their CPU time in nanoseconds. Ended threads count."""
    own_before = time.thread_time_ns()
    total = time.process_time_ns()
    return total - time.thread_time_ns(), total - own_before


def has_programs(own: Collection[int]) -> bool:
    """Tells whether cells have started a process for which nobody has waited yet.

    Args:
        own: the standbys and writers, each of which leads another group than the kernel.
    """
    with contextlib.suppress(ChildProcessError):
        os.waitid(os.P_PGID, os.getpid(), os.WEXITED | os.WNOHANG | os.WNOWAIT)
        return True
    if any(pid not in own for pid in _children_of(os.getpid())):
        return True
    return any(map(_is_program, _children_of(os.getppid())))


def is_alone(own: Collection[int]) -> bool:
    """Tells whether the session surely has no process but the kernel, its standby and its writers.

    Unlike has_programs, it counts each doubt as a program. An orphan goes to the supervisor, whose
    list is therefore read last.
    """
    try:
        lists = [
            *Path("/proc/self/task").iterdir(),
            Path(f"/proc/{os.getppid()}/task/{os.getppid()}"),
        ]
        found = {int(pid) for task in lists for pid in (task / "children").read_bytes().split()}
    except OSError:
        return False
    return found <= {os.getpid(), *own}


def mark_programs_killed() -> None:
    """Tells each Popen of a rollback. It reports success for a process that isn't its child."""
    kinds: list[type] = [subprocess.Popen]
    for kind in kinds:
        kinds += type.__subclasses__(kind)
    for found in gc.get_referrers(*kinds):
        if type(found) in kinds and vars(found).get("returncode") is None:
            vars(found)["returncode"] = -signal.SIGKILL.value


def _children_of(parent: int) -> list[int]:
    try:
        listed = Path(f"/proc/{parent}/task/{parent}/children").read_bytes()
    except OSError:  # Landlock shows only the supervisor's
        return []
    return [int(pid) for pid in listed.split()]


def _is_program(adopted: int) -> bool:
    """Judges a child of the supervisor. Kernels and writers lead a group, and no session."""
    try:
        return os.getpgid(adopted) != adopted or os.getsid(adopted) == adopted
    except OSError:
        return False
