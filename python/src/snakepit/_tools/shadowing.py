"""Reports an import for which ``python tools.py`` would take another module of the same name.

A host puts its own folder at the front of PYTHONPATH, and a linked adapter imports from beside the
link. Released adapters rely on both, so the order stays.
"""

from __future__ import annotations

import contextlib
import logging
import os
import sys
from importlib.machinery import PathFinder
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence


def report_for(adapter: Path) -> None:
    """Checks the imports from now on, if a host has started this process."""
    if sys.path[-1:] != [""]:  # a host's command has moved it there
        return
    hosts = os.environ.get("PYTHONPATH", "").partition(os.pathsep)[0]
    home = adapter.resolve().parent
    added = {folder for folder in (hosts, str(adapter.parent)) if Path(folder).resolve() != home}
    if added and b"sys.path.insert" not in adapter.read_bytes():  # else it chooses the order itself
        sys.meta_path.insert(0, _Comparison(str(home), added))


class _Comparison:
    """A finder that finds nothing, and compares each module that an added folder has."""

    def __init__(self, home: str, added: set[str]) -> None:
        self._home = home
        self._added = added
        self._users = os.environ.get("PYTHONPATH", "").split(os.pathsep)[1:]
        self._unchecked: set[str] = set()
        for folder in added:
            with contextlib.suppress(OSError):
                self._unchecked.update(f.name.partition(".")[0] for f in Path(folder).iterdir())

    def find_spec(
        self,
        fullname: str,
        path: Sequence[str] | None = None,
        target: object = None,  # noqa: ARG002  other finders may pass it by name
    ) -> None:
        """Logs an error if the plain order of folders has another file for a module."""
        if path is not None or fullname not in self._unchecked:
            return
        self._unchecked.discard(fullname)
        taken = _file_of(fullname, sys.path)
        if taken is None or taken not in (_file_of(fullname, [f]) for f in self._added):
            return
        plain = _file_of(fullname, self._plain_path())
        if plain is not None and plain != taken:
            logging.getLogger("snakepit").error(
                "`import %s` takes %s, and Python alone would take %s: a worker imports from the "
                "host's folder too, and from beside a linked adapter; choose one of the folders "
                "with sys.path.insert(0, …) in the adapter",
                fullname,
                taken,
                plain,
            )

    def _plain_path(self) -> list[str]:
        """Gives the adapter's real folder, the user's PYTHONPATH, and the rest of sys.path."""
        rest = [f for f in sys.path if f and (f not in self._added or sys.path.count(f) > 1)]
        return [self._home, *self._users, *rest]


def _file_of(name: str, folders: list[str]) -> Path | None:
    spec = PathFinder.find_spec(name, folders)
    return Path(spec.origin).resolve() if spec is not None and spec.origin else None
