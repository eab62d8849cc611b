"""Makes Linux's system calls by name, on x86-64 and arm64."""

from __future__ import annotations

import ctypes
import os
import platform
import sys
from typing import Final

from snakepit._sandbox.policy import SandboxError

# Each entry has the number on x86-64, and then the number on arm64, which lacks some old calls.
# They are from the kernel's asm/unistd_64.h and asm-generic/unistd.h.
_OLD: Final[dict[str, tuple[int, int | None]]] = {
    "acct": (163, 89), "add_key": (248, 217), "adjtimex": (159, 171), "bind": (49, 200),
    "bpf": (321, 280), "capset": (126, 91), "chmod": (90, None), "chown": (92, None),
    "chroot": (161, 51), "clock_adjtime": (305, 266), "clock_settime": (227, 112),
    "clone": (56, 220), "connect": (42, 203), "delete_module": (176, 106), "fallocate": (285, 47),
    "fanotify_init": (300, 262), "fchmod": (91, 52), "fchmodat": (268, 53), "fchown": (93, 55),
    "fchownat": (260, 54), "fcntl": (72, 25), "finit_module": (313, 273), "fremovexattr": (199, 16),
    "fsetxattr": (190, 7), "futimesat": (261, None), "getxattr": (191, 8),
    "init_module": (175, 105), "inotify_add_watch": (254, 27), "ioctl": (16, 29),
    "ioperm": (173, None), "iopl": (172, None), "ioprio_set": (251, 30), "kcmp": (312, 272),
    "kexec_file_load": (320, 294), "kexec_load": (246, 104), "keyctl": (250, 219),
    "kill": (62, 129), "lchown": (94, None), "lgetxattr": (192, 9), "listen": (50, 201),
    "listxattr": (194, 11), "llistxattr": (195, 12), "lremovexattr": (198, 15),
    "lsetxattr": (189, 6), "migrate_pages": (256, 238), "modify_ldt": (154, None),
    "mount": (165, 40), "move_pages": (279, 239), "mq_open": (240, 180), "mq_unlink": (241, 181),
    "msgctl": (71, 187), "msgget": (68, 186), "msgrcv": (70, 188), "msgsnd": (69, 189),
    "name_to_handle_at": (303, 264), "open": (2, None), "open_by_handle_at": (304, 265),
    "openat": (257, 56), "perf_event_open": (298, 241), "pivot_root": (155, 41),
    "prctl": (157, 167), "prlimit64": (302, 261), "process_vm_readv": (310, 270),
    "process_vm_writev": (311, 271), "ptrace": (101, 117), "quotactl": (179, 60),
    "reboot": (169, 142), "removexattr": (197, 14), "request_key": (249, 218),
    "rt_sigqueueinfo": (129, 138), "rt_tgsigqueueinfo": (297, 240), "sched_setaffinity": (203, 122),
    "sched_setattr": (314, 274), "sched_setparam": (142, 118), "sched_setscheduler": (144, 119),
    "seccomp": (317, 277), "semctl": (66, 191), "semget": (64, 190), "semop": (65, 193),
    "semtimedop": (220, 192), "setdomainname": (171, 162), "sethostname": (170, 161),
    "setns": (308, 268), "setpriority": (141, 140), "setsid": (112, 157),
    "settimeofday": (164, 170), "setxattr": (188, 5), "shmat": (30, 196), "shmctl": (31, 195),
    "shmget": (29, 194), "socket": (41, 198), "socketpair": (53, 199), "swapoff": (168, 225),
    "swapon": (167, 224), "sync": (162, 81), "syncfs": (306, 267), "syslog": (103, 116),
    "tgkill": (234, 131), "tkill": (200, 130), "truncate": (76, 45), "umount2": (166, 39),
    "unshare": (272, 97), "uselib": (134, None), "userfaultfd": (323, 282), "utime": (132, None),
    "utimensat": (280, 88), "utimes": (235, None), "vhangup": (153, 58),
    "mknod": (133, None), "mknodat": (259, 33), "memfd_create": (319, 279),
    "inotify_init": (253, None), "inotify_init1": (294, 26), "mmap": (9, 222),
    "setsockopt": (54, 208), "vmsplice": (278, 75), "io_setup": (206, 0),
}  # fmt: skip

# Since Linux 5.1 a new call has the same number on both.
_NEW: Final = {
    "pidfd_send_signal": 424, "io_uring_setup": 425, "io_uring_enter": 426,
    "io_uring_register": 427, "open_tree": 428, "move_mount": 429, "fsopen": 430, "fsconfig": 431,
    "fsmount": 432, "fspick": 433, "pidfd_open": 434, "clone3": 435, "openat2": 437,
    "close_range": 436, "pidfd_getfd": 438,
    "process_madvise": 440, "mount_setattr": 442, "quotactl_fd": 443,
    "landlock_create_ruleset": 444, "landlock_add_rule": 445, "landlock_restrict_self": 446,
    "memfd_secret": 447, "process_mrelease": 448,
}  # fmt: skip

FIRST_UNKNOWN: Final = 451
"""The filter answers ENOSYS from this number on, as Linux 6.4 does."""

AUDIT_ARCHITECTURES: Final = {"x86_64": 0xC000003E, "aarch64": 0xC00000B7}
"""How seccomp names the architectures, by the names of platform.machine."""

PR_SET_PDEATHSIG: Final = 1
PR_SET_DUMPABLE: Final = 4
PR_SET_NO_NEW_PRIVS: Final = 38

_ARGUMENTS: Final = 6

_libc = ctypes.CDLL(None, use_errno=True)
_libc.syscall.restype = ctypes.c_long


def machine() -> str:
    """Gives this machine's architecture.

    Raises:
        SandboxError: the sandbox doesn't run on it.
    """
    name = platform.machine()
    if sys.platform != "linux" or name not in AUDIT_ARCHITECTURES or sys.maxsize < 1 << 32:
        msg = f"the sandbox needs Linux on x86-64 or arm64, and this is {sys.platform} on {name}"
        raise SandboxError(msg)
    return name


def number(name: str, architecture: str) -> int | None:
    """Gives the number of a call; None if the architecture doesn't have the call."""
    if name in _NEW:
        return _NEW[name]
    on_x86, on_arm = _OLD[name]
    return on_x86 if architecture == "x86_64" else on_arm


def call(name: str, *arguments: int | bytes | None) -> int:
    """Makes a system call. Bytes are passed by address, and missing arguments are zero.

    Raises:
        OSError: the call has failed; its name is in the message.
    """
    padded = (number(name, machine()), *arguments, *[0] * (_ARGUMENTS - len(arguments)))
    result: int = _libc.syscall(*(ctypes.c_long(a) if isinstance(a, int) else a for a in padded))
    if result < 0:
        code = ctypes.get_errno()
        raise OSError(code, f"{name}: {os.strerror(code)}")
    return result
