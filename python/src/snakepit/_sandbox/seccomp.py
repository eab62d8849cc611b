"""The system calls that confined code may not make.

The rules name what is forbidden, since lists of allowed calls break packages. They close what
Landlock leaves open, and the parts of the kernel that ordinary programs don't need.
"""

from __future__ import annotations

import os
import signal
import socket
from errno import ENOMEM, ENOSYS, ENOTSUP, ENOTTY, EPERM
from typing import TYPE_CHECKING, Final

from snakepit._sandbox import syscalls
from snakepit._sandbox.bpf import Argument, Rule

if TYPE_CHECKING:
    from collections.abc import Collection

_OTHER_PROCESSES: Final = """ptrace process_vm_readv process_vm_writev process_madvise
    process_mrelease pidfd_getfd kcmp migrate_pages move_pages ioprio_set"""
_MOUNTS: Final = """mount umount2 pivot_root chroot open_tree move_mount fsopen fsconfig fsmount
    fspick mount_setattr unshare setns name_to_handle_at open_by_handle_at"""
_SHARED_WITH_THE_USER: Final = """add_key request_key keyctl shmget shmat shmctl semget semop
    semtimedop semctl msgget msgsnd msgrcv msgctl mq_open mq_unlink inotify_init inotify_init1
    inotify_add_watch fanotify_init"""
_KERNEL: Final = """bpf perf_event_open userfaultfd io_uring_setup io_uring_enter io_uring_register
    memfd_secret modify_ldt uselib syslog acct quotactl quotactl_fd swapon swapoff reboot kexec_load
    kexec_file_load init_module finit_module delete_module iopl ioperm vhangup sethostname
    setdomainname settimeofday clock_settime clock_adjtime adjtimex sync syncfs"""

_OWNERS_AND_OLD_TIMES: Final = "chown fchown lchown fchownat utime utimes futimesat"
_ATTRIBUTES: Final = """setxattr lsetxattr fsetxattr removexattr lremovexattr fremovexattr getxattr
    lgetxattr listxattr llistxattr"""

_CLONE_NAMESPACES, _CLONE_PARENT = 0x7E020000, 0x8000
_CLONE_FILES, _CLONE_THREAD, _CLOSE_RANGE_UNSHARE = 0x400, 0x10000, 2
_MAP_SHARED, _MAP_ANONYMOUS, _MAP_GROWSDOWN, _MAP_HUGETLB = 0x1, 0x20, 0x100, 0x40000
_F_SETOWN, _F_SETOWN_EX, _F_SETLEASE, _F_NOTIFY, _F_SETPIPE_SZ = 8, 15, 1024, 1026, 1031
_TERMINAL_IOCTLS, _TIOCSTI, _TIOCLINUX = 0x5400, 0x5412, 0x541C
_SOCKET_TYPE: Final = 0xF  # the other bits are flags
_MODE_BITS: Final = 0o7777  # chmod ignores the others

SHARED_MAPPING: Final = 1 << 20
"""A shared anonymous mapping must be smaller. The host counts each as this many bytes."""


def always() -> list[Rule]:
    """Gives the rules of every level."""
    return [
        *_fail(f"{_OTHER_PROCESSES} {_MOUNTS} {_SHARED_WITH_THE_USER} {_KERNEL}", EPERM),
        # A filter can't read their flags, which lie in memory. The C library uses the older calls.
        *_fail("clone3 openat2", ENOSYS),
        *_uncounted_memory(),
        *_one_table_of_descriptors(),
        # fallocate takes disk space at once, and beyond the limit on a file's size.
        *_fail(f"fallocate {_ATTRIBUTES}", ENOTSUP),
        *_fail("mknod mknodat", EPERM),  # it would make sockets in the folder of the worker's own
        *_only("clone", Argument(0, 0, _CLONE_NAMESPACES | _CLONE_PARENT)),
        *_sockets(),
        *_own_process_only(),
        *_descriptors(),
    ]


def _uncounted_memory() -> list[Rule]:
    """Forbids or bounds the memory that neither RLIMIT_DATA nor the host can measure."""
    # All pages of a shared mapping stay while one is mapped, and /proc shows only that one.
    shared = Argument(3, _MAP_SHARED | _MAP_ANONYMOUS, _MAP_SHARED | _MAP_ANONYMOUS)
    small = Argument(1, 0, (1 << 32) - SHARED_MAPPING), Argument(1, 0, half=1)
    of_socket = Argument(1, socket.SOL_SOCKET)
    return [
        *_fail("memfd_create io_setup vmsplice", ENOSYS),  # the last two pin pages
        Rule("mmap", EPERM, (Argument(3, _MAP_GROWSDOWN, _MAP_GROWSDOWN),)),
        Rule("mmap", ENOMEM, (Argument(3, _MAP_HUGETLB, _MAP_HUGETLB),)),
        Rule("mmap", None, (shared, *small)),
        Rule("mmap", ENOMEM, (shared,)),
        # Buffers keep their default sizes. Linux also caps a socket's without an error.
        Rule("setsockopt", 0, (of_socket, Argument(2, socket.SO_SNDBUF))),
        Rule("fcntl", EPERM, (Argument(1, _F_SETPIPE_SZ),)),
    ]


def _one_table_of_descriptors() -> list[Rule]:
    """Makes all threads share their descriptors, since the host looks at those of one."""
    return [
        Rule("clone", EPERM, (Argument(0, _CLONE_THREAD, _CLONE_THREAD | _CLONE_FILES),)),
        Rule("close_range", EPERM, (Argument(2, _CLOSE_RANGE_UNSHARE, _CLOSE_RANGE_UNSHARE),)),
    ]


def _sockets() -> list[Rule]:
    """Leaves Unix sockets that can't name a receiver: a datagram socket can, with each message."""
    unix = Argument(0, socket.AF_UNIX)
    stream = Argument(1, socket.SOCK_STREAM, _SOCKET_TYPE)
    return [
        Rule("connect", EPERM),
        *_only("socket", unix, stream),
        Rule("socketpair", None, (unix, Argument(1, socket.SOCK_SEQPACKET, _SOCKET_TYPE))),
        *_only("socketpair", unix, stream),
    ]


def _own_process_only() -> list[Rule]:
    rules = _only("setpriority", Argument(0, os.PRIO_PROCESS), Argument(1, 0))
    for name in "sched_setaffinity", "sched_setattr", "sched_setparam", "sched_setscheduler":
        rules += _only(name, Argument(0, 0))
    parent_death = Argument(0, syscalls.PR_SET_PDEATHSIG)
    return [
        *rules,
        *_only("prlimit64", Argument(0, 0)),
        # The process must end with its parent, and the host must be able to examine it in /proc.
        Rule("prctl", None, (parent_death, Argument(1, signal.SIGKILL))),
        Rule("prctl", EPERM, (parent_death,)),
        Rule("prctl", EPERM, (Argument(0, syscalls.PR_SET_DUMPABLE),)),
    ]


def _descriptors() -> list[Rule]:
    """Forbids what a descriptor allows although it's open only for reading."""
    # The owner of a descriptor gets signals, and a lease makes other processes wait in open.
    commands = _F_SETOWN, _F_SETOWN_EX, _F_SETLEASE, _F_NOTIFY
    return [
        *(Rule("fcntl", EPERM, (Argument(1, command),)) for command in commands),
        *(Rule("ioctl", EPERM, (Argument(1, request),)) for request in (_TIOCSTI, _TIOCLINUX)),
        # FIONREAD, FIONBIO and FIOCLEX are in this range. Those of file systems change files.
        Rule("ioctl", None, (Argument(1, _TERMINAL_IOCTLS, 0xFFFFFF00),)),
        Rule("ioctl", ENOTTY),
    ]


def no_listening() -> list[Rule]:
    """Forbids new sockets other than pairs, and names for those."""
    return _fail("socket bind listen", EPERM)


def no_metadata(but_mode_of_all: Collection[int] = ()) -> list[Rule]:
    """Guards the modes, times and owners of files, where no read-only mount does.

    Changes of mode and time report success, since shutil.copy and many libraries make them.

    Args:
        but_mode_of_all: the modes of all files that need this guard, if those are known. If they
            have one mode, setting it is harmless. Mostly that is what ``chmod +x`` sets.
    """
    by_descriptor, to_now = Argument(1, 0), Argument(2, 0)
    harmless = but_mode_of_all if len(but_mode_of_all) == 1 else ()
    return [
        *(
            Rule(name, None, (Argument(position, mode, _MODE_BITS),))
            for mode in harmless
            for name, position in (("chmod", 1), ("fchmod", 1), ("fchmodat", 2))
        ),
        Rule("utimensat", 0, (by_descriptor,)),
        Rule("utimensat", EPERM, (to_now,)),  # after a success Path.touch wouldn't make the file
        *_fail("utimensat chmod fchmod fchmodat", 0),
        *_fail(_OWNERS_AND_OLD_TIMES, EPERM),
    ]


def no_landlock_rules() -> list[Rule]:
    """Forbids further rules. Each keeps its file on the disk, where the host can't count it."""
    return _fail("landlock_add_rule", EPERM)


def no_truncation() -> list[Rule]:
    """Guards files against truncation without the right to write, where Landlock doesn't."""
    rules = [Rule("truncate", EPERM)]
    for name, position in ("open", 1), ("openat", 2):
        # Linux takes O_ACCMODE as a mode that neither reads nor writes.
        for mode in os.O_RDONLY, os.O_ACCMODE:
            flags = Argument(position, os.O_TRUNC | mode, os.O_TRUNC | os.O_ACCMODE)
            rules.append(Rule(name, EPERM, (flags,)))
    return rules


def no_new_session() -> list[Rule]:
    """Keeps every process in the worker's session, by which the shim finds it."""
    return [Rule("setsid", EPERM)]


def no_signals(but_to: int | None) -> list[Rule]:
    """Forbids signals, where Landlock doesn't guard them. A filter can't tell children apart.

    Args:
        but_to: the leader of the session, which outlives all confined processes, so that no other
            can get its pid. It may be signalled, and so may the sender's own group.
    """
    rules = _fail("kill tgkill tkill rt_sigqueueinfo rt_tgsigqueueinfo pidfd_send_signal", EPERM)
    if but_to is None:
        return rules
    allowed = ("kill", but_to), ("kill", 0), ("tgkill", but_to)
    return [*(Rule(name, None, (Argument(0, pid),)) for name, pid in allowed), *rules]


def _fail(names: str, error: int) -> list[Rule]:
    return [Rule(name, error) for name in names.split()]


def _only(name: str, *conditions: Argument) -> list[Rule]:
    return [Rule(name, None, conditions), Rule(name, EPERM)]
