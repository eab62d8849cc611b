"""The adapter's own modules, and the names that they have before its first call."""

from __future__ import annotations

import os
import sys
import weakref
from types import FunctionType, ModuleType
from typing import Final

_STANDARD_LIBRARY: Final = os.path.dirname(os.__file__) + os.sep  # noqa: PTH120  it's a prefix

_packages: Final[set[str]] = set()  # of the targets
_own_modules: Final[dict[str, ModuleType]] = {}
bound_at_start: Final[dict[str, dict[str, weakref.ref[object] | None]]] = {}
"""The names of the adapter's own modules before its first call, by the module's name.

A name has its class or function, or else None. Checkpoints of sessions' memory refer to these. The
references are weak, so that an adapter without memory can free what they hold.
"""
path_at_start: Final[list[str]] = []
"""sys.path before the first call. It's empty in the harness."""


def note_import(target: ModuleType) -> None:
    """Lists the own modules after the adapter's import, which a forkserver does for all workers."""
    _packages.add(target.__name__.partition(".")[0])
    _own_modules.update(own_modules())


def own_modules() -> dict[str, ModuleType]:
    """Gives the imported modules that are of the adapter's package, or of no installed package."""
    return {name: module for name, module in sys.modules.copy().items() if is_own(name, module)}


def is_own(name: str, module: object) -> bool:
    """Tells whether own_modules has an item of sys.modules. It wakes no lazy module."""
    top = name.partition(".")[0]
    if top in ("snakepit", "__main__", "__mp_main__") or not issubclass(type(module), ModuleType):
        return False
    file = object.__getattribute__(module, "__dict__").get("__file__")
    if not isinstance(file, str):
        return False
    is_installed = "site-packages" in file or "dist-packages" in file
    return top in _packages or not (is_installed or file.startswith(_STANDARD_LIBRARY))


def is_of_start(package: str) -> bool:
    """Tells whether a top-level module is the adapter's, or one of its own that it has imported."""
    return package in _packages or sys.modules.get(package) is _own_modules.get(package)


def record_names() -> None:
    """Fills bound_at_start and path_at_start."""
    path_at_start[:] = sys.path
    for module_name, module in _own_modules.items():
        if type(module) is ModuleType:  # a lazy module hasn't run yet
            bound_at_start[module_name] = {
                name: weakref.ref(value) if issubclass(type(value), (type, FunctionType)) else None
                for name, value in vars(module).copy().items()
            }
