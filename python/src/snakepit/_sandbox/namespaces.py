"""Namespaces: a root that has only the sandbox's paths, no network, and no other processes."""

from __future__ import annotations

import contextlib
import functools
import os
import select
import signal
import struct
import warnings
from pathlib import Path
from typing import TYPE_CHECKING, Final, NoReturn

from snakepit._sandbox import syscalls
from snakepit._sessions import readtargets

if TYPE_CHECKING:
    from collections.abc import Iterable

_NEW_MOUNT, _NEW_UTS, _NEW_IPC = 0x20000, 0x4000000, 0x8000000
_NEW_USER, _NEW_PID, _NEW_NET = 0x10000000, 0x20000000, 0x40000000
_NOSUID, _NODEV, _NOEXEC, _BIND, _RECURSIVE, _PRIVATE = 2, 4, 8, 0x1000, 0x4000, 0x40000
_AT_FDCWD, _AT_RECURSIVE, _READ_ONLY, _DETACH = -100, 0x8000, 1, 2
_SHARED_MEMORY_FILES: Final = 4096
_DESCRIPTOR_LINKS: Final = {"fd": "fd", "stdin": "fd/0", "stdout": "fd/1", "stderr": "fd/2"}

SHARED_MEMORY: Final = "/dev/shm"  # noqa: S108  each sandbox has its own
TEMP: Final = "/tmp"  # noqa: S108  the interpreter's sandbox has its own
_HOST_TEMP: Final = "/host-tmp"  # as deep as TEMP, so that relative links lead where they did


@functools.cache
def problem() -> str:
    """Says why this process can't have namespaces; empty if it can.

    A child tries it. Ubuntu lets a process enter a user namespace and then refuses all that
    follows, and there is no way back.
    """
    reader, writer = os.pipe()
    with warnings.catch_warnings(action="ignore"):  # of a library's idle threads
        child = os.fork()
    if child == 0:
        try:
            unshare(with_pids=True)
            _mount("tmpfs", "/dev", "tmpfs", 0)
            os.write(writer, b"\n")
        except OSError as e:
            os.write(writer, str(e).encode())
        finally:
            os._exit(0)
    os.close(writer)
    with os.fdopen(reader) as answer:
        said = answer.read()
    os.waitpid(child, 0)
    return said.strip() if said else "the process that tried was killed"


def unshare(*, with_pids: bool) -> None:
    """Enters new namespaces as the same user. A new pid namespace holds only later children."""
    user, group = os.geteuid(), os.getegid()
    kinds = _NEW_USER | _NEW_MOUNT | _NEW_NET | _NEW_IPC | _NEW_UTS
    syscalls.call("unshare", kinds | (_NEW_PID if with_pids else 0))
    Path("/proc/self/setgroups").write_bytes(b"deny")
    Path("/proc/self/uid_map").write_bytes(b"%d %d 1" % (user, user))
    Path("/proc/self/gid_map").write_bytes(b"%d %d 1" % (group, group))
    _mount("", "/", "", _RECURSIVE | _PRIVATE)


def fork_into_pid_namespace() -> None:
    """Returns in a child, which is process 1 there. The parent waits, and ends as it does."""
    parent_lives, held_by_parent = os.pipe()
    child = os.fork()
    if child != 0:
        _wait_for(child, held_by_parent)
    os.close(held_by_parent)
    syscalls.call("prctl", syscalls.PR_SET_PDEATHSIG, signal.SIGKILL)
    # getppid gives 0 here, so only the pipe tells whether the parent has died before the prctl.
    poll = select.poll()
    poll.register(parent_lives)
    if poll.poll(0):
        os._exit(1)
    os.close(parent_lives)
    os.setpgid(0, 0)  # a signal to the old group would leave the namespace


def hand_over_to_pid_namespace() -> None:
    """Returns in a child, which is process 1 there. The parent exits, and its parent adopts it."""
    parent = os.pidfd_open(os.getpid())
    if os.fork() != 0:
        os._exit(0)
    poll = select.poll()
    poll.register(parent, select.POLLIN)
    poll.poll()  # until then the signal below would come at the first parent's end
    os.close(parent)
    syscalls.call("prctl", syscalls.PR_SET_PDEATHSIG, signal.SIGKILL)
    os.setpgid(0, 0)  # a signal to the old group would leave the namespace


def _wait_for(child: int, keep: int) -> NoReturn:
    try:
        os.closerange(0, keep)
        os.closerange(keep + 1, os.sysconf("SC_OPEN_MAX"))
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        if code < 0:
            with contextlib.suppress(OSError):  # SIGKILL has no handler
                signal.signal(-code, signal.SIG_DFL)
            os.kill(os.getpid(), -code)
        os._exit(code)
    finally:
        os._exit(1)


class Root:
    """A new root folder. A path in it has the name that it has outside, unless it's given one."""

    def __init__(self, place: Path) -> None:
        """Mounts an empty file system at place."""
        place.mkdir(exist_ok=True)
        self._place = str(place.resolve())
        _mount("tmpfs", self._place, "tmpfs", _NOSUID | _NODEV, "mode=755")
        self._links = {f"/dev/{name}": f"/proc/self/{to}" for name, to in _DESCRIPTOR_LINKS.items()}
        self._writable = [SHARED_MEMORY]

    def add_shared_memory(self, size: int) -> None:
        """Adds a /dev/shm of at most size bytes; with 0 it may take half of the memory."""
        Path(self._place + SHARED_MEMORY).mkdir(parents=True)
        options = f"nr_inodes={_SHARED_MEMORY_FILES}" + (f",size={size}" if size else "")
        _mount("tmpfs", self._place + SHARED_MEMORY, "tmpfs", _NOSUID | _NODEV, options)

    def add_read_only(self, paths: Iterable[str]) -> None:
        """Adds files and folders. Those that lie in another of them need no mount."""
        covered: tuple[str, ...] = ()
        for real in sorted({self._resolve(path) for path in paths}):
            if not real.startswith(covered):
                self._bind(real, real)
                covered += (real + "/",)
        self._make_links()

    def has(self, path: str) -> bool:
        """Tells whether something was added at or below a path."""
        return os.path.lexists(self._place + path)

    def add_writable(self, folder: Path, *, at: Path | None = None) -> None:
        """Adds a folder, by default under its own name."""
        real = self._resolve(str(folder)) if at is None else str(folder)
        name = real if at is None else str(at)
        self._bind(real, name)
        self._make_links()
        self._writable.append(name)

    def add_temp(self, folder: Path) -> Path:
        """Adds a writable folder as /tmp, after all other paths, and gives its name inside.

        What was added below /tmp moves to /host-tmp, and links in the folder lead there. Mounts in
        the folder would inherit its right to write from Landlock. If the root needs /tmp itself,
        as a readable folder or as a link, the folder keeps its own name.
        """
        temp, moved = Path(self._place + TEMP), Path(self._place + _HOST_TEMP)
        if temp.is_symlink() or temp.is_mount():
            self.add_writable(folder)
            return folder
        names = [entry.name for entry in temp.rename(moved).iterdir()] if temp.exists() else []
        self.add_writable(folder, at=Path(TEMP))
        for name in names:
            (temp / name).symlink_to(f"{_HOST_TEMP}/{name}")
            _pin(temp / name)
        return Path(TEMP)

    def add_proc(self, *, own: bool) -> bool:
        """Adds /proc, and tells whether it shows only the processes of this pid namespace."""
        Path(self._place, "proc").mkdir(exist_ok=True)
        if own:
            # A container that hides parts of its /proc doesn't allow a new one.
            with contextlib.suppress(PermissionError):
                _mount("proc", self._place + "/proc", "proc", _NOSUID | _NODEV | _NOEXEC)
                return True
        self._bind("/proc", "/proc")
        return False

    def enter(self) -> None:
        """Makes this the process's root. All but /dev/shm and the writable folders is read-only."""
        os.chdir(self._place)
        syscalls.call("pivot_root", b".", b".")
        syscalls.call("umount2", b".", _DETACH)
        _change_mount("/", _AT_RECURSIVE, add=_READ_ONLY)
        for path in self._writable:
            _change_mount(path, 0, remove=_READ_ONLY)

    def _resolve(self, path: str) -> str:
        """Gives the real path. Notes the links on the way, and makes the folders that it leaves."""
        *way, real = readtargets.route_of(path)
        for name in way:
            try:
                self._links[name] = os.readlink(name)  # noqa: PTH115  pathlib is slower
            except OSError:
                Path(self._place + name).mkdir(parents=True, exist_ok=True)
        return real

    def _make_links(self) -> None:
        while self._links:
            link, target = self._links.popitem()
            inside = Path(self._place + link)
            if not inside.is_symlink():  # a folder that was added may have it
                inside.parent.mkdir(parents=True, exist_ok=True)
                inside.symlink_to(target)

    def _bind(self, real: str, name: str) -> None:
        inside = Path(self._place + name)
        if Path(real).is_dir():
            inside.mkdir(parents=True, exist_ok=True)
        else:
            inside.parent.mkdir(parents=True, exist_ok=True)
            os.mknod(inside)
        _mount(real, str(inside), "", _BIND | _RECURSIVE)


def _pin(link: Path) -> None:
    """Mounts a link on itself, so that confined code can't remove or replace it."""
    fd = os.open(link, os.O_PATH | os.O_NOFOLLOW)
    try:
        _mount(f"/proc/self/fd/{fd}", f"/proc/self/fd/{fd}", "", _BIND)
    finally:
        os.close(fd)


def _mount(source: str, target: str, kind: str, flags: int, options: str = "") -> None:
    names = os.fsencode(source), os.fsencode(target), kind.encode()
    try:
        syscalls.call("mount", *names, flags, options.encode() or None)
    except OSError as e:
        raise OSError(e.errno, e.strerror, source or target) from None


def _change_mount(path: str, flags: int, *, add: int = 0, remove: int = 0) -> None:
    attributes = struct.pack("4Q", add, remove, 0, 0)
    syscalls.call("mount_setattr", _AT_FDCWD, os.fsencode(path), flags, attributes, len(attributes))
