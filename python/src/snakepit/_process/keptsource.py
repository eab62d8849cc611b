"""Lets a worker keep its SDK, also when pip replaces or removes that on disk.

A worker imports many modules at their first use. So it reads their source at its start, and
compiles that copy if the file has changed since. Forked workers share their forkserver's copy.
"""

from __future__ import annotations

import contextlib
import os
import sys
from importlib.machinery import PathFinder, SourceFileLoader
from importlib.util import spec_from_file_location
from pathlib import Path
from typing import TYPE_CHECKING, Final

from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.machinery import ModuleSpec
    from types import CodeType

_PACKAGES: Final = ("snakepit", "snakepit_bridge")

_sources: Final[dict[str, bytes]] = {}
"""By path, the modules that weren't imported at the start."""


def install() -> None:
    """Reads the SDK's other modules, and has later imports use what it has read."""
    loaded = (module for name, module in sys.modules.copy().items() if name.startswith(_PACKAGES))
    imported = {getattr(module, "__file__", None) for module in loaded}
    for package in _PACKAGES:
        for folder, folders, names in os.walk(Path(__file__).parents[2] / package):
            folders[:] = (name for name in folders if name != "__pycache__")
            for path in {f"{folder}/{name}" for name in names if name.endswith(".py")} - imported:
                with contextlib.suppress(OSError):  # its import would fail too
                    _sources[path] = _read(path)
    sys.meta_path.insert(0, _Finder())


def _read(path: str) -> bytes:
    with open(path, "rb", buffering=0) as file:  # noqa: PTH123  pathlib is slower
        return file.read()


class _Finder:
    def find_spec(
        self,
        fullname: str,
        path: Sequence[str] | None = None,
        target: object = None,  # noqa: ARG002  other finders may pass it by name
    ) -> ModuleSpec | None:
        """Finds a kept module without a look at the disk."""
        if fullname.partition(".")[0] not in _PACKAGES:
            return None
        if path is None:  # an application may have a snakepit_bridge of its own
            files = [getattr(PathFinder.find_spec(fullname), "origin", "")]
        else:
            stems = [f"{folder}/{fullname.rpartition('.')[2]}" for folder in path]
            files = [stem + end for stem in stems for end in ("/__init__.py", ".py")]
        for file in files:
            if file in _sources:
                return spec_from_file_location(fullname, file, loader=_Loader(fullname, file))
        return None


class _Loader(SourceFileLoader):
    @override
    def get_code(self, fullname: str) -> CodeType | None:
        """Takes the bytecode from disk if the file is still the same after that."""
        source = _sources[self.path]  # it stays, since a cancel may interrupt the import
        with contextlib.suppress(OSError, SyntaxError):  # it's gone, or half written
            code = super().get_code(fullname)
            if _read(self.path) == source:
                return code
        return self.source_to_code(source, self.path)
