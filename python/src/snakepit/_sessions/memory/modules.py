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
    from importlib.machinery import ModuleSpec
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
    module = sys.modules.get(name)
    if module is None or name == "__main__" or ownmodules.is_of_start(name):
        return module is not None
    if _is_installed(name):
        return True
    parent = name.rpartition(".")[0]
    if not parent:
        places = ownmodules.path_at_start or sys.path
    elif is_importable(parent):
        places = getattr(sys.modules[parent], "__path__", [])
    else:
        return False
    spec = _find(name, tuple(places))
    if spec is None:
        return False
    file = ownmodules.file_of(module)
    return spec.origin == file if file or spec.has_location else module.__spec__ is not None


def _is_installed(name: str) -> bool:
    """Tells a module of an installed package. One without a file goes by its parent."""
    module = sys.modules.get(name)
    if ownmodules.file_of(module) is not None:
        return not ownmodules.is_own(name, module)
    parent = name.rpartition(".")[0]
    return bool(parent) and _is_installed(parent)


@functools.lru_cache(maxsize=256)
def _find(name: str, places: tuple[str, ...]) -> ModuleSpec | None:
    """Gives what an import would find, with sys.path as it was before the first call."""
    for finder in sys.meta_path:
        has_places = finder is PathFinder or "." in name
        spec = finder.find_spec(name, list(places) if has_places else None)
        if spec is not None:
            return spec
    return None
