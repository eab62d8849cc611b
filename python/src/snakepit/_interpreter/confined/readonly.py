"""Keeps pickling hooks from changing the session's files.

A hook that flushes or commits in a checkpoint's writer would do so behind the live object's back.
"""

from __future__ import annotations

import os
import sys
from typing import Any, Final

from snakepit._interpreter.confined import openfiles, paths

_WRITING: Final = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC


def enter() -> None:
    """Holds until this process ends. It doesn't see C code, programs and mappings."""
    openfiles.unshare_positions(for_reading=True)
    sys.addaudithook(_audit)


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "open" and arguments[2] & _WRITING:
        _refuse(arguments[0])
    elif event in ("os.remove", "os.rename") and arguments[-1] == -1:  # without a dir_fd
        for path in arguments[:2]:
            _refuse(path)
    elif event in ("os.truncate", "shutil.rmtree"):
        _refuse(arguments[0])


def _refuse(path: Any) -> None:
    if isinstance(path, int):
        return
    if paths.below_folder(os.path.realpath(os.fsdecode(path))) is not None:
        raise PermissionError("a pickling hook can't change the session's files")
