"""Confines a child of a trusted worker, in one step.

The child calls ``enter``, and becomes the supervisor: confined, but running only the SDK's code.
Each process that it forks for untrusted code calls ``narrow`` first.
"""

from __future__ import annotations

import contextlib
import os
import signal
from pathlib import Path
from typing import TYPE_CHECKING, Final

from snakepit._sandbox import bpf, landlock, layers, limits, seccomp, syscalls
from snakepit._sandbox.policy import Level

if TYPE_CHECKING:
    from collections.abc import Collection

    from snakepit._sandbox.policy import Policy

# The host's sweep finds leftover processes by it. It opens nothing.
_KEPT_VARIABLE: Final = "SNAKEPIT_WORKER_TOKEN"
# When memory runs out, the kernel kills confined processes before their worker.
_OOM_SCORE: Final = b"1000"


def prepare(policy: Policy) -> None:
    """Finds the machine's level once, in a forkserver, which saves each worker a fork.

    Raises:
        SandboxError: a layer that the policy needs is missing.
    """
    layers.abi_of(policy)
    if layers.level_of(policy) is Level.LANDLOCK or not policy.supervised:
        limits.keep_joblib_in_process()  # a preloaded joblib reads the variable at its import


def enter(policy: Policy, keep_fds: Collection[int], *, is_adopted: bool = False) -> Level:
    """Confines this process, which was just forked and has one thread.

    The process ends with the thread that has forked it. At the level NAMESPACES the function forks
    and returns in the child, which is process 1 of its pid namespace. The calling process then
    holds no descriptor, waits, and ends as that child does.

    Afterwards the working folder, TMPDIR and HOME are the policy's three folders, under the names
    that they have in the sandbox.

    Args:
        policy: from policy.from_environment.
        keep_fds: the descriptors that stay. All others lead to /dev/null afterwards, also 0 to 2.
        is_adopted: the parent is a subreaper, and the calling process may exit instead of waiting.
            The child must then also end by itself when it finds that parent gone.

    Raises:
        SandboxError: it has failed. The process must report that and end.
    """
    parent = os.getppid()
    syscalls.call("prctl", syscalls.PR_SET_PDEATHSIG, signal.SIGKILL)
    if os.getppid() != parent:
        os._exit(1)
    _drop_descriptors(keep_fds)
    for name in list(os.environ):
        if name.startswith(("SNAKEPIT_", "PLUGIN_")) and name != _KEPT_VARIABLE:
            del os.environ[name]
    with contextlib.suppress(OSError):
        Path("/proc/self/oom_score_adj").write_bytes(_OOM_SCORE)
    return layers.apply(policy, layers.Needs(may_fork=True, is_adopted=is_adopted))


def narrow(policy: Policy, level: Level) -> None:
    """Puts the supervisor and its other children out of this process's reach, and limits its files.

    Call it in a child of the supervisor, before untrusted code runs. The supervisor can still
    signal the child. What the child forks is inside already, and mustn't call it again: Landlock
    allows 16 layers.

    Before Linux 6.12 and without namespaces, the child can send no signal at all afterwards.
    """
    landlock.nest(layers.abi_of(policy))
    limits.limit_open_files(policy)
    rules = seccomp.no_landlock_rules()
    if not layers.scopes_signals(policy) and level is Level.LANDLOCK:
        rules += seccomp.no_signals(but_to=None)
    bpf.install(rules)


def _drop_descriptors(keep: Collection[int]) -> None:
    """Points descriptors at /dev/null. Closed ones would be reused while old objects name them."""
    null = os.open(os.devnull, os.O_RDWR)
    for fd in [int(entry.name) for entry in Path("/proc/self/fd").iterdir()]:
        if fd not in keep and fd != null:
            os.dup2(null, fd, inheritable=fd <= 2)
    if null > 2:
        os.close(null)
