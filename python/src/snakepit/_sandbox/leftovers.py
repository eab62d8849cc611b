"""The files that a process holds from before its namespaces, and so on their writable mounts.

Those are its program and its descriptors, which /proc/self leads to. Landlock doesn't guard their
modes and times.
"""

from __future__ import annotations

import contextlib
import os
import stat
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

_PROGRAM: Final = "/proc/self/exe"
_WITH_NAMES: Final = stat.S_IFREG, stat.S_IFDIR, stat.S_IFCHR, stat.S_IFBLK


@dataclass(slots=True)
class Leftovers:
    """What a process could change through them."""

    null_fds: list[int] = field(default_factory=list)
    """The descriptors of /dev/null."""
    modes: set[int] = field(default_factory=set)
    """The modes of the other files that it could change."""

    def reopen_null(self) -> None:
        """Takes /dev/null from the new root, where it's on a read-only mount."""
        null = os.open(os.devnull, os.O_RDWR)
        for fd in self.null_fds:
            os.dup2(null, fd, inheritable=os.get_inheritable(fd))
        os.close(null)


def find(private: Path) -> Leftovers:
    """Must come before the user namespace, which shows all other users as one.

    Args:
        private: the worker's private folder. A file in it, as that of its stacks, is its own.
    """
    found, null = Leftovers(), Path(os.devnull).stat()
    for path in Path(_PROGRAM), *Path("/proc/self/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # the listing's own descriptor
            status = path.stat()
            if os.path.samestat(status, null):
                found.null_fds.append(int(path.name))
            elif _can_be_changed(path, status) and not _is_own(path, status, private):
                found.modes.add(stat.S_IMODE(status.st_mode))
    return found


def _can_be_changed(path: Path, status: os.stat_result) -> bool:
    has_name = status.st_nlink > 0 and stat.S_IFMT(status.st_mode) in _WITH_NAMES
    return has_name and (status.st_uid == os.geteuid() or os.access(path, os.W_OK))


def _is_own(path: Path, status: os.stat_result, private: Path) -> bool:
    return stat.S_ISREG(status.st_mode) and path.resolve().is_relative_to(private.resolve())
