"""System calls of Linux that conda's builds of Python lack."""

import ctypes
import fcntl
import os

_SEND_SIGNAL, _OPEN = 424, 434  # on every architecture
_ALLOW_SEALING, _ADD_SEALS, _WRITE_AND_SHRINK = 2, 1033, 0x8 | 0x2


def _call(name, *arguments):
    result = getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments)
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def pidfd_open(pid):
    return _call("syscall", _OPEN, pid, 0)


def pidfd_send_signal(pidfd, number):
    _call("syscall", _SEND_SIGNAL, pidfd, int(number), None, 0)


def memfd_for_sealing(name):
    return _call("memfd_create", name.encode(), _ALLOW_SEALING)


def seal(fd):
    fcntl.fcntl(fd, _ADD_SEALS, _WRITE_AND_SHRINK)
