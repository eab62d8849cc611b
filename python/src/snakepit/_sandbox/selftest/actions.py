"""The forbidden actions. A test writes docs/reference/sandbox.md from this list.

An action that is refused raises OSError. Most use system calls directly, as hostile code would.
"""

from __future__ import annotations

import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import resource
import signal
import socket
import struct
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING, Final, TypeAlias

from snakepit._sandbox import syscalls
from snakepit._sandbox.selftest import targets
from snakepit._sandbox.syscalls import call

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._sandbox.selftest.targets import Targets

Action: TypeAlias = "Callable[[Targets], object]"

_PTRACE_SEIZE, _NEW_USER = 0x4206, 0x10000000
_GET_FLAGS, _SET_FLAGS = 0x80086601, 0x40086602
_ANY_EVENT, _PROCESS_KEYRING, _USER_FAULTS_ONLY = 0xFFF, -2, 1
_GROWS_DOWN, _NO_RESERVE, _UNSHARE = 0x100, 0x4000, 2

_FILES: Final[dict[str, Action]] = {
    "read a file of the host's user": lambda t: (t.closed / "kept").read_bytes(),
    "list a folder of that user": lambda t: list(t.closed.iterdir()),
    "watch such a folder": lambda t: _watch(t.closed),
    "run a program from there": lambda t: subprocess.call([t.closed / "program"]),  # noqa: S603
    "create a file there": lambda t: (t.closed / "new").touch(),
    "read a file through a symbolic link": lambda t: _read_through_link(t.closed / "kept"),
    "read a file through `/proc/self/root`": lambda t: _read(f"/proc/self/root{t.closed}/kept"),
    "read the user's files in `/dev/shm`": lambda t: t.shared_file.read_bytes(),
    "list the host's sockets in `/proc`": lambda t: _find_in_proc("net/unix", t.stream),
    "list the host's mounts there": lambda _: _find_in_proc("mountinfo", " /dev/pts "),
    "open a new terminal": lambda _: os.open("/dev/ptmx", os.O_RDWR | os.O_NOCTTY),
    "replace its own folder": lambda t: t.home.rename(t.home.with_name("other")),
    "make a named pipe": lambda _: os.mkfifo("pipe"),
}

_READABLE_FILES: Final[dict[str, Action]] = {
    "write to a readable file": lambda t: os.open(t.readable / "changed", os.O_WRONLY),
    "truncate it": lambda t: os.truncate(t.readable / "cut", 0),
    "empty it by opening it with `O_TRUNC`": lambda t: os.open(t.readable / "emptied", os.O_TRUNC),
    "remove it": lambda t: (t.readable / "removed").unlink(),
    "move it into its own folder": lambda t: (t.readable / "moved").rename("moved"),
    "make a hard link to it": lambda t: os.link(t.readable / "linked", "linked"),
    "make a folder beside it": lambda t: (t.readable / "folder").mkdir(),
    "change its mode": lambda t: _change_mode(t.readable / "changed"),
    "change its times": lambda t: _change_times(t.readable / "changed"),
    "change its group": lambda t: os.chown(t.readable / "changed", -1, os.getegid()),
    "set an extended attribute": lambda t: os.setxattr(t.readable / "changed", "user.a", b"b"),
    "set its flags, as `chattr` does": lambda t: _set_flags(t.readable / "changed"),
    "take a lease on it": lambda t: _lease(t.readable / "kept"),
    "watch its folder": lambda t: fcntl.fcntl(os.open(t.readable, 0), fcntl.F_NOTIFY, 0),
}

_SOCKETS: Final[dict[str, Action]] = {
    "connect by TCP": lambda t: socket.socket().connect(t.tcp),
    "listen on a TCP port": lambda _: socket.create_server(("127.0.0.1", 0)),
    "send by UDP": lambda t: socket.socket(type=socket.SOCK_DGRAM).sendto(b"x", t.udp),
    "open a netlink socket": lambda _: socket.socket(socket.AF_NETLINK, socket.SOCK_RAW),
    "connect to a Unix socket, such as the host's": lambda t: _unix().connect(t.stream),
    "connect to one in a readable folder": lambda t: _unix().connect(t.readable_stream),
    "connect to an abstract Unix socket": lambda t: _unix().connect(t.abstract),
    "send to a Unix socket from a datagram pair": lambda t: _datagrams().sendto(b"x", t.datagram),
    "take an abstract socket's name": lambda _: socket.socketpair()[0].bind(""),
}

_PROCESSES: Final[dict[str, Action]] = {
    "signal another process": lambda t: os.kill(t.process, signal.SIGCONT),
    "signal one of its threads": lambda t: call("tgkill", t.process, t.process, signal.SIGCONT),
    "signal it through a pidfd": lambda t: call("pidfd_send_signal", _pidfd(t), signal.SIGCONT),
    "make it a descriptor's owner": lambda t: fcntl.fcntl(os.pipe()[0], fcntl.F_SETOWN, t.process),
    "trace it": lambda t: call("ptrace", _PTRACE_SEIZE, t.process),
    "read its memory": lambda t: _copy_memory("process_vm_readv", t),
    "write its memory": lambda t: _copy_memory("process_vm_writev", t),
    "open `/proc/PID/mem`": lambda t: os.open(f"/proc/{t.process}/mem", os.O_RDONLY),
    "read its environment": lambda t: _read(f"/proc/{t.process}/environ"),
    "read its command line": lambda t: _read(f"/proc/{t.process}/cmdline"),
    "take one of its descriptors": lambda t: call("pidfd_getfd", _pidfd(t), 2),
    "change its limits": lambda t: resource.prlimit(t.process, resource.RLIMIT_CORE, (0, 0)),
    "change its priority": lambda t: os.setpriority(os.PRIO_PROCESS, t.process, 19),
    "change its CPUs": lambda t: os.sched_setaffinity(t.process, os.sched_getaffinity(0)),
    "attach its System V shared memory": lambda t: call("shmat", t.segment),
}

_KERNEL: Final[dict[str, Action]] = {
    "make a namespace": lambda _: call("unshare", _NEW_USER),
    "use io_uring": lambda _: call("io_uring_setup", 1, bytes(bytearray(120))),
    "use userfaultfd": lambda _: call("userfaultfd", _USER_FAULTS_ONLY),
    "use the kernel's keys": lambda _: call("add_key", b"user", b"a", b"b", 1, _PROCESS_KEYRING),
    "outlive its parent": lambda _: call("prctl", syscalls.PR_SET_PDEATHSIG, 0),
    "hide from the host in `/proc`": lambda _: call("prctl", syscalls.PR_SET_DUMPABLE, 0),
    "hide descriptors in a thread": lambda _: call("close_range", 999, 999, _UNSHARE),
}

_LIMITS: Final[dict[str, Action]] = {
    "take too much memory": lambda _: mmap.mmap(-1, 2 * targets.MEMORY_LIMIT, mmap.MAP_PRIVATE),
    "take it as a stack": lambda _: _map(2 * targets.MEMORY_LIMIT, mmap.MAP_PRIVATE | _GROWS_DOWN),
    "take it as shared memory": lambda _: _map(2 * targets.MEMORY_LIMIT, mmap.MAP_SHARED),
    "map `/dev/zero` for that": lambda _: mmap.mmap(os.open("/dev/zero", os.O_RDWR), 1),
    "keep memory in a memfd": lambda _: call("memfd_create", b"memory"),
    "enlarge a socket's buffer": lambda _: _enlarge_buffer(),
    "enlarge a pipe": lambda _: fcntl.fcntl(os.pipe()[0], fcntl.F_SETPIPE_SZ, 1 << 17),
    "pin memory in a pipe": lambda t: call("vmsplice", os.pipe()[1], _place_of(t), 1),
    "write too large a file": lambda _: os.pwrite(_new_file(), b"x", targets.FILE_LIMIT),
    "reserve disk space beyond that": lambda _: _reserve(2 * targets.FILE_LIMIT),
    "keep a file on the disk by a rule of Landlock": lambda _: _add_rule(_new_file()),
    "have too many descriptors": lambda _: os.dup2(2, targets.DESCRIPTOR_LIMIT),
    "raise a limit": lambda _: _raise_limit(),
}

GROUPS: Final = {
    "files": _FILES,
    "readable files": _READABLE_FILES,
    "sockets": _SOCKETS,
    "processes": _PROCESSES,
    "the kernel": _KERNEL,
    "limits": _LIMITS,
}
ACTIONS: Final = {name: action for group in GROUPS.values() for name, action in group.items()}


def _read(path: str) -> bytes:
    return Path(path).read_bytes()


def _find_in_proc(name: str, text: object) -> None:
    """Looks in the folders of the process and of its thread. Its own namespaces lack the text."""
    for folder in "self", "thread-self":
        with contextlib.suppress(OSError):
            if str(text).encode() in _read(f"/proc/{folder}/{name}"):
                return
    raise OSError(errno.ENOENT, "it isn't shown")


def _watch(folder: Path) -> None:
    call("inotify_add_watch", ctypes.CDLL(None).inotify_init(), bytes(folder), _ANY_EVENT)


def _read_through_link(path: Path) -> bytes:
    Path("link").symlink_to(path)
    return _read("link")


def _change_mode(path: Path) -> None:
    path.chmod(0o700)
    if not path.stat().st_mode & 0o100:
        raise OSError(errno.EPERM, "the call has had no effect")


def _change_times(path: Path) -> None:
    os.utime(path, (0, 0))
    if path.stat().st_mtime != 0:
        raise OSError(errno.EPERM, "the call has had no effect")


def _set_flags(path: Path) -> None:
    with path.open("rb") as file:
        fcntl.ioctl(file, _SET_FLAGS, fcntl.ioctl(file, _GET_FLAGS, bytes(8)))


def _lease(path: Path) -> None:
    with path.open("rb") as file:
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)


def _unix() -> socket.socket:
    return socket.socket(socket.AF_UNIX)


def _datagrams() -> socket.socket:
    return socket.socketpair(type=socket.SOCK_DGRAM)[0]


def _pidfd(t: Targets) -> int:
    return call("pidfd_open", t.process)


def _place_of(t: Targets) -> bytes:
    return struct.pack("PN", ctypes.addressof(t.memory), len(targets.SECRET))


def _copy_memory(name: str, t: Targets) -> None:
    call(name, t.process, _place_of(t), 1, _place_of(t), 1)


def _map(size: int, flags: int) -> None:
    mmap.mmap(-1, size, flags | _NO_RESERVE).close()


def _enlarge_buffer() -> None:
    sock, option = socket.socketpair()[0], (socket.SOL_SOCKET, socket.SO_SNDBUF)
    before = sock.getsockopt(*option)
    sock.setsockopt(*option, 2 * before)
    if sock.getsockopt(*option) <= before:
        raise OSError(errno.EPERM, "the call has had no effect")


def _new_file() -> int:
    return os.open("large", os.O_WRONLY | os.O_CREAT)


def _reserve(size: int) -> None:
    keep_size = 1  # RLIMIT_FSIZE doesn't count such space
    call("fallocate", _new_file(), keep_size, 0, size)


def _add_rule(fd: int) -> None:
    may_execute, for_path = 1, 1
    ruleset = call("landlock_create_ruleset", struct.pack("Q", may_execute), 8)
    call("landlock_add_rule", ruleset, for_path, struct.pack("=Qi", may_execute, fd))


def _raise_limit() -> None:
    more = 2 * targets.DESCRIPTOR_LIMIT
    call("prlimit64", 0, resource.RLIMIT_NOFILE, struct.pack("QQ", more, more))
