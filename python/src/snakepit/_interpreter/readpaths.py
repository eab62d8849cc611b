"""The paths of sandbox.read. A sandbox is bound to what each of them was at its start."""

from __future__ import annotations

from typing import TYPE_CHECKING

from snakepit._interpreter.fileids import identity_of

if TYPE_CHECKING:
    from collections.abc import Iterable


class ReadPaths:
    """Is used by the worker, which is outside the sandbox."""

    def __init__(self, paths: Iterable[str] = ()) -> None:
        """Notes what the paths lead to now."""
        self._identities = {path: identity_of(path) for path in paths}

    def replaced(self) -> list[str]:
        """Gives the paths that lead to another file or folder by now, or to none."""
        return [path for path, known in self._identities.items() if identity_of(path) != known]
