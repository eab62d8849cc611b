"""The paths of sandbox.read. A sandbox is bound to what each of them was at its start."""

from __future__ import annotations

import os
from pathlib import Path

from snakepit._sessions import readtargets


def replaced() -> list[str]:
    """Gives the paths whose present content cells can't see. The worker looks from outside."""
    bound = readtargets.bound
    changed = [path for path, target in bound.items() if _target_now(path) != target]
    unchanged = [path for path in bound if path not in changed]
    return [path for path in changed if not any(_is_in(path, folder) for folder in unchanged)]


def _target_now(path: str) -> str:
    try:
        return readtargets.target_of(Path(path).stat())
    except OSError:
        return readtargets.NONE


def _is_in(path: str, folder: str) -> bool:
    """Tells whether a folder has both the path and its target, so that a change shows at once."""
    target = Path(os.path.realpath(path))
    return Path(path).is_relative_to(folder) and target.is_relative_to(os.path.realpath(folder))
