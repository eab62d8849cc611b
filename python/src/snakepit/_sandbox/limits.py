"""The limits that the kernel holds each confined process to. The host watches their sums."""

from __future__ import annotations

import importlib.util
import os
import resource
from pathlib import Path
from typing import TYPE_CHECKING, Final

from snakepit._sandbox.policy import Level

if TYPE_CHECKING:
    from snakepit._sandbox.policy import Policy

# With exactly this limit Linux doesn't pipe a core dump to the system's collector either.
_NO_CORE: Final = 1


def apply(policy: Policy, level: Level) -> None:
    """Lowers the limits of this process and of its later children, for good."""
    _lower(resource.RLIMIT_CORE, _NO_CORE)
    _lower(resource.RLIMIT_DATA, policy.memory)
    _lower(resource.RLIMIT_STACK, policy.memory)  # RLIMIT_DATA doesn't count the stack
    _lower(resource.RLIMIT_FSIZE, policy.file_size)
    if level is Level.NAMESPACES:
        _lower(resource.RLIMIT_NPROC, policy.processes)
    elif policy.processes:
        _lower(resource.RLIMIT_NPROC, _most_tasks() // 2)


def limit_open_files(policy: Policy) -> None:
    """Lowers RLIMIT_NOFILE for untrusted code, to at most half of the hard limit.

    Linux counts the descriptors in flight on Unix sockets for each user, and refuses a sender whose
    own limit is below that count. Trusted processes have the hard limit, so untrusted ones can't
    keep them from sending.
    """
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    _lower(resource.RLIMIT_NOFILE, min(policy.open_files or hard, hard // 2))


def announce(policy: Policy) -> None:
    """Tells duckdb the limits, by the variables that it prefers to /proc/self/cgroup.

    duckdb fails if that file exists and can't be read, and Landlock can't open it to a process
    that is yet to be forked.
    """
    memory = policy.memory or os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    os.environ.setdefault("SLURM_MEM_PER_NODE", str(memory >> 20))
    os.environ.setdefault("SLURM_CPUS_ON_NODE", str(len(os.sched_getaffinity(0))))


def keep_joblib_in_process() -> None:
    """Is for a sandbox whose children can't read their own /proc.

    If psutil is installed, joblib's children ask it for their memory, and end when that fails.
    """
    if importlib.util.find_spec("psutil") is not None:
        os.environ.setdefault("JOBLIB_MULTIPROCESSING", "0")


def _most_tasks() -> int:
    """Gives the number of processes and threads that this user can have.

    Outside a user namespace RLIMIT_NPROC counts all of the user's tasks, those of other workers
    too. There it can only keep room for the host, which ends a worker that has too many.
    """
    most = int(Path("/proc/sys/kernel/pid_max").read_bytes())
    allowed, _ = resource.getrlimit(resource.RLIMIT_NPROC)
    return most if allowed == resource.RLIM_INFINITY else min(most, allowed)


def _lower(kind: int, limit: int) -> None:
    if limit:
        now = resource.getrlimit(kind)
        soft, hard = (limit if n == resource.RLIM_INFINITY else min(n, limit) for n in now)
        resource.setrlimit(kind, (soft, hard))
