"""A forked worker's environment, in the process and in /proc."""

from __future__ import annotations

import ctypes
import functools
import os
from pathlib import Path
from typing import Final, TypeAlias

Changes: TypeAlias = dict[bytes, tuple[bytes | None, bytes | None]]
"""The old and the new value of each changed variable; None stands for a missing one."""

TOKEN: Final = b"SNAKEPIT_WORKER_TOKEN="


def replace_environment(environment: list[bytes]) -> None:
    """Replaces the forkserver's environment, and its token in /proc as well.

    Args:
        environment: KEY=value each; of two with one key the first counts.
    """
    for variable in environment:
        if variable.startswith(TOKEN):
            overwrite_token(variable.removeprefix(TOKEN))
    wanted: dict[bytes, bytes] = {}
    for variable in environment:
        key, equals, value = variable.partition(b"=")
        if equals and key:
            wanted.setdefault(key, value)
    # Only the differences: the C library searches all variables for each that is set.
    for key in [key for key in os.environb if key not in wanted]:
        del os.environb[key]
    for key, value in wanted.items():
        if os.environb.get(key) != value:
            os.environb[key] = value


def changes_since(before: dict[bytes, bytes]) -> Changes:
    """Compares the environment with an earlier copy of it."""
    pairs = {key: (before.get(key), os.environb.get(key)) for key in {*before, *os.environb}}
    return {key: (old, new) for key, (old, new) in pairs.items() if old != new}


def repeat_changes(changes: Changes) -> None:
    """Does to a worker's environment what the import has done, as by ``load_dotenv``.

    A variable stays if the host has given this worker a value of its own, such as its GPU.
    """
    for key, (old, new) in changes.items():
        if os.environb.get(key) != old:
            continue
        if new is None:
            del os.environb[key]
        else:
            os.environb[key] = new


def overwrite_token(token: bytes) -> None:
    """Overwrites the token that /proc/PID/environ shows.

    The host finds its workers by this token.

    That file shows the memory block in which the kernel has put the first environment. Changes in
    the process don't reach it.

    Raises:
        ValueError: the block has no token of this length.
    """
    where, shown = inherited_token()
    if not where or len(shown) != len(token):
        msg = "no room for the worker's token: it must be as long as the forkserver's token"
        raise ValueError(msg)
    ctypes.memmove(where, token, len(token))


@functools.cache
def inherited_token() -> tuple[int, bytes]:
    """Is shown_token as of the first call. A forked process has its token at the same address."""
    return shown_token()


def shown_token() -> tuple[int, bytes]:
    """Gives the token that /proc shows and its address; the address is 0 when there is none."""
    # The second field, the program's name, is in parentheses and may contain spaces.
    fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
    start, end = int(fields[47]), int(fields[48])  # the line's fields 50 and 51
    block = b"\0" + ctypes.string_at(start, end - start)
    before, name, after = block.partition(b"\0" + TOKEN)
    token, end_of_it, _ = after.partition(b"\0")
    if not end_of_it:
        return 0, token
    added = 1  # block begins with a NUL that isn't in the memory
    return start + len(before) + len(name) - added, token
