"""The files and folders to which this worker's sandbox is bound. The worker tells its host."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    import os

NONE: Final = "-"
"""The target of a path that has led nowhere."""

bound: Final[dict[str, str]] = {}
"""The target of each path of sandbox.read. It's empty without a sandbox."""


def target_of(status: os.stat_result) -> str:
    """Names a file or a folder as proto/SANDBOX.md says."""
    return f"{status.st_dev}:{status.st_ino}"
