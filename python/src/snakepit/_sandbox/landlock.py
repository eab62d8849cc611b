"""Landlock: which files a process may open, and which processes it may signal or trace.

A layer holds for the calling thread and for what it starts later, not for threads that exist.
The constants are those of linux/landlock.h.
"""

from __future__ import annotations

import contextlib
import errno
import os
import stat
import struct
from typing import TYPE_CHECKING, Final

from snakepit._sandbox import syscalls
from snakepit._sandbox.policy import SandboxError

if TYPE_CHECKING:
    from collections.abc import Iterable

_EXECUTE, _WRITE_FILE, _READ_FILE, _READ_DIR = 1 << 0, 1 << 1, 1 << 2, 1 << 3
_REMOVE_DIR, _REMOVE_FILE, _MAKE_DIR, _MAKE_REG = 1 << 4, 1 << 5, 1 << 7, 1 << 8
_MAKE_SOCK, _MAKE_BLOCK, _MAKE_SYM = 1 << 9, 1 << 11, 1 << 12
_REFER, _TRUNCATE, _IOCTL_DEV = 1 << 13, 1 << 14, 1 << 15
_OF_FILES: Final = _EXECUTE | _WRITE_FILE | _READ_FILE | _TRUNCATE | _IOCTL_DEV

LIST: Final = _READ_DIR
READ: Final = _EXECUTE | _READ_FILE | _READ_DIR
DEVICE: Final = _READ_FILE | _WRITE_FILE | _TRUNCATE
LISTEN: Final = _MAKE_SOCK
"""Makes sockets in a folder, but can't remove or replace anything there."""
WRITE: Final = (
    READ | DEVICE | _REMOVE_DIR | _REMOVE_FILE | _MAKE_DIR | _MAKE_REG | _MAKE_SYM | _REFER
)
"""Everything but devices, sockets and named pipes, which would block whoever opens them."""

TRUNCATE_ABI: Final = 3
"""The first version that guards truncation: Linux 6.2."""
SCOPE_ABI: Final = 6
"""The first version that guards signals: Linux 6.12."""
_REFER_ABI, _TCP_ABI, _IOCTL_ABI = 2, 4, 5

_TCP_BIND_AND_CONNECT: Final = 0b11
_SCOPE_ABSTRACT_SOCKETS_AND_SIGNALS: Final = 0b11
_GET_VERSION: Final = 1
_RULE_PATH_BENEATH: Final = 1


def abi() -> int:
    """Gives the version of the kernel's Landlock.

    Raises:
        SandboxError: there is no Landlock.
    """
    try:
        return syscalls.call("landlock_create_ruleset", None, 0, _GET_VERSION)
    except OSError as e:
        if e.errno == errno.EOPNOTSUPP:
            why = "it's turned off; add landlock to the kernel's boot parameter lsm="
        else:
            why = "it needs Linux 5.13 with CONFIG_SECURITY_LANDLOCK, and a runtime that allows it"
        msg = f"the sandbox needs Landlock ({e.strerror}): {why}"
        raise SandboxError(msg) from None


def restrict(version: int, rules: Iterable[tuple[str, int]]) -> dict[str, os.stat_result]:
    """Forbids every access to files but what the rules allow, each for a path and all below it.

    Returns:
        The file or folder that has got the rule of each path.
    """
    handled = (1 << 13) - 1
    for since, right in (_REFER_ABI, _REFER), (TRUNCATE_ABI, _TRUNCATE), (_IOCTL_ABI, _IOCTL_DEV):
        if version >= since:
            handled |= right
    return _add_layer(version, handled, rules)


def nest(version: int) -> None:
    """Adds a layer that changes no right to files, and puts all other processes out of reach."""
    # A layer must handle some right. It also forbids renames between folders unless it allows them.
    handled = _MAKE_BLOCK | (_REFER if version >= _REFER_ABI else 0)
    _add_layer(version, handled, [("/", _REFER)])


def _add_layer(
    version: int, handled: int, rules: Iterable[tuple[str, int]]
) -> dict[str, os.stat_result]:
    network = _TCP_BIND_AND_CONNECT if version >= _TCP_ABI else 0
    scopes = _SCOPE_ABSTRACT_SOCKETS_AND_SIGNALS if version >= SCOPE_ABI else 0
    attributes = struct.pack("QQQ", handled, network, scopes)
    ruleset = syscalls.call("landlock_create_ruleset", attributes, len(attributes))
    ruled = {}
    try:
        for path, rights in rules:
            # What this user can't reach stays forbidden.
            with contextlib.suppress(FileNotFoundError, PermissionError):
                ruled[path] = _add_rule(ruleset, path, rights & handled)
        syscalls.call("landlock_restrict_self", ruleset)
    finally:
        os.close(ruleset)
    return ruled


def _add_rule(ruleset: int, path: str, rights: int) -> os.stat_result:
    fd = os.open(path, os.O_PATH)
    try:
        status = os.fstat(fd)
        if not stat.S_ISDIR(status.st_mode):
            rights &= _OF_FILES
        if rights:
            rule = struct.pack("=Qi", rights, fd)
            syscalls.call("landlock_add_rule", ruleset, _RULE_PATH_BENEATH, rule)
    finally:
        os.close(fd)
    return status
