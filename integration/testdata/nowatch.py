"""Refuses userfaultfd to this process, as Docker's default filter does."""

import ctypes
import errno
import os
import struct

_NUMBERS = {"x86_64": (323, 317), "aarch64": (282, 277)}  # of userfaultfd and of seccomp


def refuse_userfaultfd() -> None:
    userfaultfd, seccomp = _NUMBERS[os.uname().machine]
    load_number, jump_if_equal, give = 0x20, 0x15, 0x06
    steps = [
        (load_number, 0, 0, 0),
        (jump_if_equal, 0, 1, userfaultfd),
        (give, 0, 0, 0x50000 | errno.EPERM),
        (give, 0, 0, 0x7FFF0000),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    libc, no_new_privileges, set_filter, all_threads = ctypes.CDLL(None), 38, 1, 1
    assert libc.prctl(no_new_privileges, 1, 0, 0, 0) == 0
    assert libc.syscall(seccomp, set_filter, all_threads, program) == 0
