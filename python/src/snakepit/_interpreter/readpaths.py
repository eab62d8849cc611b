"""The paths of sandbox.read. A sandbox is bound to what each of them was at its start."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable


class ReadPaths:
    """Is used by the worker, which is outside the sandbox."""

    def __init__(self, paths: Iterable[str] = ()) -> None:
        """Notes what the paths lead to now."""
        self._identities = {path: _identity(path) for path in paths}

    def replaced(self) -> list[str]:
        """Gives the paths that lead to another file or folder by now, or to none."""
        return [path for path, known in self._identities.items() if _identity(path) != known]


def _identity(path: str) -> tuple[int, int] | None:
    try:
        status = Path(path).stat()
    except OSError:
        return None
    return status.st_dev, status.st_ino
