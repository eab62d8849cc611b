"""Removes what users' code has left in a folder, also if that is deep or read-only."""

from __future__ import annotations

import contextlib
import os
import shutil
import stat
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from pathlib import Path

_ATTEMPTS: Final = 3
_DEPTH: Final = 8
"""Deeper trees could exceed the length of a path, or the recursion of shutil.rmtree."""


def empty(folder: Path) -> None:
    """Removes all that a folder holds.

    Raises:
        OSError: something is left.
    """
    open_to_owner(folder)
    for path in list(folder.iterdir()):
        remove(path)


def remove(path: Path) -> None:
    """Removes a file, a link, or a folder with all that it holds. It follows no link.

    Raises:
        OSError: something is left.
    """
    # A process that is being ended may still add files, and a folder may be read-only.
    for _ in range(_ATTEMPTS):
        if not _is_folder(path):
            path.unlink(missing_ok=True)
            return
        with contextlib.suppress(RecursionError):
            shutil.rmtree(path, ignore_errors=True)
        if not os.path.lexists(path):
            return
        _make_removable(path)
    with contextlib.suppress(FileNotFoundError):
        path.rmdir()


def open_to_owner(folder: Path) -> None:
    """Lets a folder's owner list and change it, unless a sandbox ignores or refuses chmod."""
    mode = stat.S_IMODE(folder.lstat().st_mode)
    if mode & stat.S_IRWXU != stat.S_IRWXU:
        with contextlib.suppress(PermissionError):
            folder.chmod(mode | stat.S_IRWXU)


def _is_folder(path: Path) -> bool:
    try:
        return stat.S_ISDIR(path.lstat().st_mode)
    except FileNotFoundError:
        return False


def _make_removable(top: Path) -> None:
    """Opens all folders of a tree to their owner and moves deep ones up."""
    left = [(top, 0)]
    while left:
        path, depth = left.pop()
        with contextlib.suppress(OSError):
            if not _is_folder(path):
                continue
            open_to_owner(path)
            if not os.access(path, os.R_OK):  # rmtree can't open it, and it may be empty
                path.rmdir()
                continue
            if depth > _DEPTH:
                with contextlib.suppress(OSError):  # Landlock's ABI 1 refuses the move
                    path, depth = path.rename(top / os.urandom(8).hex()), 1
            left += [(child, depth + 1) for child in path.iterdir()]
