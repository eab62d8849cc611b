"""Pickles a module as its name, if every worker gets the same module by that name.

Stored checkpoints name the function load.
"""

from __future__ import annotations

import contextlib
import functools
import pickle
import sys
from importlib import import_module
from importlib.machinery import PathFinder
from typing import TYPE_CHECKING, Any

from snakepit._sessions import ownmodules

if TYPE_CHECKING:
    from types import ModuleType


def reduce(module: ModuleType) -> tuple[Any, ...]:
    """Names a module, and the submodules that ``import a.b`` may have added to it.

    Raises:
        PicklingError: the name doesn't lead to this module.
    """
    name = module.__name__
    if sys.modules.get(name) is not module or not is_importable(name):
        msg = (
            f"a new worker can't import the module {name} by its name; "
            "keep its source, or run that with exec in a plain dict"
        )
        raise pickle.PicklingError(msg)
    below = [other for other in sys.modules.copy() if other.startswith(f"{name}.")]
    return load, (name, [other for other in below if not other.endswith(".__main__")])


def load(name: str, submodules: list[str]) -> ModuleType:
    """Imports a module, and those of its submodules that still exist."""
    module = import_module(name)
    for submodule in submodules:
        if submodule not in sys.modules:
            with contextlib.suppress(Exception):  # the code that uses it gets an AttributeError
                import_module(submodule)
    return module


def is_importable(name: str) -> bool:
    """Tells whether a new worker finds what sys.modules has under a name.

    It doesn't if a call has made the module, or has loaded it from a place of its own choice.
    """
    top = name.partition(".")[0]
    module = sys.modules.get(top)
    if module is None or top == "__main__" or ownmodules.is_of_start(top):
        return module is not None
    if ownmodules.is_own(top, module):
        return _file_of(top) == module.__file__
    return getattr(module, "__spec__", None) is not None


def _file_of(top: str) -> str | None:
    """Gives the file that an import would have found before the first call."""
    return _find(top, tuple(ownmodules.path_at_start or sys.path))


@functools.lru_cache(maxsize=256)
def _find(top: str, path: tuple[str, ...]) -> str | None:
    for finder in sys.meta_path:
        spec = finder.find_spec(top, list(path) if finder is PathFinder else None)
        if spec is not None:
            return spec.origin
    return None
