"""The adapter's own modules, and the names that they have before its first call."""

from __future__ import annotations

import os
import sys
import weakref
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable

_STANDARD_LIBRARY: Final = os.path.dirname(os.__file__) + os.sep  # noqa: PTH120  it's a prefix
_INSTALLED: Final = frozenset({"site-packages", "dist-packages"})

_packages: Final[set[str]] = set()  # of the targets
_own_modules: Final[dict[str, ModuleType]] = {}
_all_modules: Final[dict[str, ModuleType]] = {}
bound_at_start: Final[dict[str, dict[str, Callable[[], object] | None]]] = {}
"""The names of the adapter's own modules before its first call, by the module's name.

A name has its class, its function or its plain ``object()``, or else None. Checkpoints of sessions'
memory refer to these. The references are weak, so that an adapter without memory can free what they
hold.
"""
path_at_start: Final[list[str]] = []
"""sys.path before the first call. It's empty in the harness."""
adapters: Final[list[object]] = []
"""The adapters' instances. A worker has at most one, and each open harness has its own."""


def note_import(target: ModuleType) -> None:
    """Lists the own modules after the adapter's import, which a forkserver does for all workers."""
    _packages.add(target.__name__.partition(".")[0])
    _own_modules.update(own_modules())


def forget_adapter(adapter: object) -> None:
    """Takes the instance of a closed harness out of adapters, once."""
    for index, known in enumerate(adapters):
        if known is adapter:
            del adapters[index]
            return


def own_modules() -> dict[str, ModuleType]:
    """Gives the imported modules that are of the adapter's package, or of no installed package."""
    return {name: module for name, module in sys.modules.copy().items() if is_own(name, module)}


def is_own(name: str, module: object) -> bool:
    """Tells whether own_modules has an item of sys.modules. It wakes no lazy module."""
    top = name.partition(".")[0]
    file = file_of(module)
    if top in ("snakepit", "__main__", "__mp_main__") or file is None:
        return False
    return top in _packages or not (is_installed(file) or file.startswith(_STANDARD_LIBRARY))


def is_installed(file: str) -> bool:
    """Tells whether a file is in a folder into which pip or the system installs packages."""
    return not _INSTALLED.isdisjoint(file.split(os.sep))  # noqa: PTH206  it's quicker


def file_of(module: object) -> str | None:
    """Gives the file of an item of sys.modules. It wakes no lazy module."""
    if not issubclass(type(module), ModuleType):
        return None
    file = object.__getattribute__(module, "__dict__").get("__file__")
    return file if isinstance(file, str) else None


def is_of_start(name: str) -> bool:
    """Tells whether sys.modules has the module under a name that it had at the first call."""
    return name in _all_modules and sys.modules.get(name) is _all_modules[name]


def record_names() -> None:
    """Fills bound_at_start and path_at_start."""
    path_at_start[:] = sys.path
    _all_modules.update(sys.modules)
    for module_name, module in _own_modules.items():
        if type(module) is ModuleType:  # a lazy module hasn't run yet
            items = vars(module).copy().items()
            bound_at_start[module_name] = {name: _reference(value) for name, value in items}


def _reference(value: object) -> Callable[[], object] | None:
    if type(value) is object:  # it holds nothing
        return lambda: value
    return weakref.ref(value) if issubclass(type(value), (type, FunctionType)) else None
