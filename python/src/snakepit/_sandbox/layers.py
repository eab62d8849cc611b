"""Applies the sandbox's layers in their order: namespaces, limits, Landlock, seccomp."""

from __future__ import annotations

import contextlib
import os
import struct
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from snakepit._sandbox import (
    bpf,
    landlock,
    leftovers,
    limits,
    namespaces,
    readable,
    seccomp,
    syscalls,
)
from snakepit._sandbox.policy import Level, SandboxError
from snakepit._sessions import readtargets

if TYPE_CHECKING:
    from snakepit._sandbox.policy import Policy

_DEVICES: Final = "/dev/null", "/dev/full"
_OF_PROC: Final = (
    "/proc/cpuinfo", "/proc/meminfo", "/proc/stat", "/proc/loadavg",
    "/proc/sys/vm/overcommit_memory",
)  # fmt: skip
# The rest of /proc/self, and of each thread's folder, shows the host's sockets and mounts too.
_OF_ITSELF: Final = {
    "/proc/self/stat": landlock.READ,
    "/proc/self/statm": landlock.READ,
    "/proc/self/status": landlock.READ,
    "/proc/self/maps": landlock.READ,
    "/proc/self/cmdline": landlock.READ,
    "/proc/self/environ": landlock.READ,
    "/proc/self/fd": landlock.LIST,
    "/proc/self/task": landlock.LIST,
    "/proc/thread-self/children": landlock.READ,
}
# The interpreter's cells find their folder and HOME here. plugin/internal/confined knows the name.
_FIXED: Final = Path("/sandbox")
_CAPABILITIES_VERSION_3: Final = 0x20080522


@dataclass(frozen=True)
class Needs:
    """What a process needs beyond its policy."""

    code: tuple[str, ...] = ()
    """Folders that aren't on sys.path yet, from which it will import."""
    socket_folder: str | None = None
    """Where it will listen. It must call seal once it does."""
    may_fork: bool = False
    """It may go on as a child of itself, which a pid namespace takes."""
    is_adopted: bool = False
    """Its parent is a subreaper, so no process has to stay between the two."""


class _Folders(NamedTuple):
    """The writable folders. Their parent isn't one, so no link can take their place."""

    files: Path
    temp: Path
    home: Path


def level_of(policy: Policy) -> Level:
    """Gives the level that this machine has for a policy.

    Raises:
        SandboxError: the policy demands namespaces, and there are none.
    """
    if policy.namespaces == "off":
        return Level.LANDLOCK
    problem = namespaces.problem()
    if problem and policy.namespaces != "auto":
        msg = (
            f"sandbox.namespaces is required, and this system refuses them ({problem}); allow "
            "unprivileged user namespaces, or set sandbox.namespaces to auto"
        )
        raise SandboxError(msg)
    return Level.LANDLOCK if problem else Level.NAMESPACES


def abi_of(policy: Policy) -> int:
    """Gives the version of Landlock to use."""
    found = landlock.abi()
    return min(found, policy.newest_abi or found)


def apply(policy: Policy, needs: Needs) -> Level:
    """Confines this process, which must have one thread.

    Before Landlock's SCOPE_ABI signals stay open, until seal or confine.narrow is called.

    Raises:
        SandboxError: a layer is missing, or can't be applied.
    """
    try:
        return _apply(policy, needs)
    except OSError as e:
        msg = f"the sandbox can't be set up: {e}"
        raise SandboxError(msg) from e


def seal(policy: Policy) -> None:
    """Takes the right to listen from all threads of a process that had a socket folder.

    Raises:
        SandboxError: the filter can't be added.
    """
    rules = seccomp.no_listening()
    if not scopes_signals(policy):
        rules += seccomp.no_signals(but_to=os.getpid())
    bpf.install(rules)


def scopes_signals(policy: Policy) -> bool:
    """Tells whether Landlock keeps signals inside the sandbox."""
    return abi_of(policy) >= landlock.SCOPE_ABI


def _apply(policy: Policy, needs: Needs) -> Level:
    abi, level = abi_of(policy), level_of(policy)
    _refuse_threads()
    ways = readtargets.ways_of(policy.read)
    found = readable.find(policy, (*policy.code, *needs.code))
    policy.home.mkdir(mode=0o700, exist_ok=True)
    rules = [(path, landlock.READ) for path in (*found.paths, *_OF_PROC)]
    rules += [(path, landlock.DEVICE) for path in _DEVICES]
    own = _Folders(policy.files, policy.temp, policy.home)
    if needs.socket_folder is not None:
        rules.append((needs.socket_folder, landlock.LISTEN))
    if level is Level.NAMESPACES:
        left = leftovers.find(policy.private)
        own, harmless = _enter_namespaces(policy, needs, found.paths, own)
        rules += harmless
        left.reopen_null()
        of_metadata = seccomp.no_metadata(but_mode_of_all=left.modes) if left.modes else []
    else:
        of_metadata = seccomp.no_metadata()
        rules += [(folder, landlock.LIST) for folder in found.listed]
        for folder in found.unlisted:
            sys.path_importer_cache[folder] = readable.UnlistedFolder(folder)
    rules += [(str(folder), landlock.WRITE) for folder in own]
    _move_in(policy, own)
    limits.apply(policy, level)
    if not needs.may_fork:  # a supervisor leaves it to confine.narrow
        limits.limit_open_files(policy)
    limits.announce(policy)
    if ("/proc", landlock.READ) not in rules:
        rules += _hold_own_entries()
        limits.keep_joblib_in_process()
    syscalls.call("capset", struct.pack("Ii", _CAPABILITIES_VERSION_3, 0), bytes(24))
    syscalls.call("prctl", syscalls.PR_SET_NO_NEW_PRIVS, 1)
    _note_targets(ways, landlock.restrict(abi, rules))
    bpf.install(_filter(abi, level, needs) + of_metadata)
    return level


def _note_targets(ways: dict[str, int], ruled: dict[str, os.stat_result]) -> None:
    for path, way in ways.items():
        is_bound = path in ruled
        readtargets.bound[path] = (
            readtargets.target_of(ruled[path], way) if is_bound else readtargets.NONE
        )


def _refuse_threads() -> None:
    threads = len(list(Path("/proc/self/task").iterdir()))
    if threads > 1:
        msg = (
            f"the process has {threads} threads, and Landlock would confine only one; "
            "look for a .pth file, a sitecustomize or a module of sandbox.preload that starts them"
        )
        raise SandboxError(msg)


def _hold_own_entries() -> list[tuple[str, int]]:
    """Gives the rules for the process's entries in /proc, and keeps those open for good.

    A rule holds for an inode, and /proc makes a new one for an entry that nobody has open.
    """
    for path in _OF_ITSELF:
        with contextlib.suppress(FileNotFoundError):  # children needs CONFIG_PROC_CHILDREN
            os.open(path, os.O_PATH)
    return list(_OF_ITSELF.items())


def _enter_namespaces(
    policy: Policy, needs: Needs, paths: list[str], own: _Folders
) -> tuple[_Folders, list[tuple[str, int]]]:
    """Moves into a root that has only these paths and folders.

    Returns:
        The names of the folders in that root, and the rights that the root makes harmless.
    """
    namespaces.unshare(with_pids=needs.may_fork)
    if needs.is_adopted and hasattr(os, "pidfd_open"):  # conda's Python lacks it
        namespaces.hand_over_to_pid_namespace()
    elif needs.may_fork:
        namespaces.fork_into_pid_namespace()
    root = namespaces.Root(policy.private / "root")
    root.add_shared_memory(policy.folder_size)
    root.add_read_only([*paths, *_DEVICES])
    if needs.socket_folder is not None:
        root.add_writable(Path(needs.socket_folder))
    if policy.supervised:
        own = _add_at_fixed_paths(root, own)
    else:
        for folder in own:
            root.add_writable(folder)
    has_own_proc = root.add_proc(own=needs.may_fork)
    root.enter()
    rules = [(namespaces.SHARED_MEMORY, landlock.WRITE)]
    rules += [(path, landlock.LIST) for path in _top_folders()]
    if has_own_proc:
        rules.append(("/proc", landlock.READ))
    return own, rules


def _add_at_fixed_paths(root: namespaces.Root, own: _Folders) -> _Folders:
    """Gives the folders the same names in every worker, unless readable paths need those names."""
    if root.has(str(_FIXED)):
        files, home = own.files, own.home
        root.add_writable(files)
        root.add_writable(home)
    else:
        files, home = _FIXED / "files", _FIXED / "home"
        root.add_writable(own.files, at=files)
        root.add_writable(own.home, at=home)
    return _Folders(files, root.add_temp(own.temp), home)


def _top_folders() -> list[str]:
    return [str(entry) for entry in Path("/").iterdir() if entry.name != "proc"]


def _move_in(policy: Policy, own: _Folders) -> None:
    os.chdir(own.files)
    os.environ.update(HOME=str(own.home), TMPDIR=str(own.temp), PWD=str(own.files))
    os.environ.setdefault("GIT_CONFIG_NOSYSTEM", "1")  # git fails if it may not read that file
    tempfile.tempdir = None  # a preloaded module may have asked for the forkserver's
    # As in a worker without a sandbox, the working folder comes last, and hides no module.
    sys.path[:] = [*policy.code, *sys.path, ""]
    search_path = [*policy.code, *filter(None, [os.environ.get("PYTHONPATH")])]
    if search_path:
        os.environ["PYTHONPATH"] = os.pathsep.join(search_path)


def _filter(abi: int, level: Level, needs: Needs) -> list[bpf.Rule]:
    rules = seccomp.always()
    if needs.socket_folder is None:
        rules = seccomp.no_listening() + rules
    if not needs.may_fork:  # a supervisor leaves it to confine.narrow
        rules += seccomp.no_landlock_rules()
    if level is Level.LANDLOCK or not needs.may_fork:
        rules += seccomp.no_new_session()
    if abi < landlock.TRUNCATE_ABI:
        rules += seccomp.no_truncation()
    return rules
