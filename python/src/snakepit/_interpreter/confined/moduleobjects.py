"""Knows the objects that modules have made, so that they come back as the modules' and as no copy.

A module's names are noted at the end of its import. What a cell puts into a module later is the
session's own, and a new process wouldn't have it. Checkpoints name the function find.
"""

from __future__ import annotations

import copyreg
import enum
import importlib
import sys
from functools import partial
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable

_IMPORT_HAS_ENDED: Final = "import {!r} # {!r}"

key_of: Final = object.__hash__
"""Tells live objects apart, as id does. id would call the audit hook of a checkpoint's writer."""
places: Final[dict[int, tuple[str, str, object]]] = {}
"""By an object's key: the first module that has had it, its name there, and the object."""


def watch_imports(set_up: Callable[[str], None]) -> None:
    """Notes the modules that are imported, and from now on each further one.

    Args:
        set_up: gets the name of each of them. That of the first call stays.
    """
    machinery = vars(sys.modules["_frozen_importlib"])
    if isinstance(machinery["_verbose_message"], partial):
        return
    for name in list(sys.modules):
        note(name)
        set_up(name)
    # A wrapper around the loaders would show in tracebacks, and be blamed for imports' warnings.
    machinery["_verbose_message"] = partial(_on_message, set_up)


def note(module_name: str) -> None:
    """Notes what a module has now."""
    module = sys.modules.get(module_name)
    if module_name == "__main__" or not issubclass(type(module), ModuleType):
        return
    names = object.__getattribute__(module, "__dict__").copy()  # a lazy module stays unloaded
    for name, value in names.items():
        try:
            if not name.startswith("__") and _has_identity(value, names):
                places.setdefault(key_of(value), (module_name, name, value))
        except Exception:  # noqa: BLE001, S112  an odd metaclass mustn't fail the import
            continue


def place_of(value: object) -> tuple[str, str] | None:
    """Gives a module and a name under which a new process has the object."""
    if key_of(value) not in places:
        return None
    module, name, _ = places[key_of(value)]
    return (module, name) if getattr(sys.modules.get(module), name, None) is value else None


def find(module: str, name: str) -> Any:
    """Gives what a module has under a name."""
    return getattr(importlib.import_module(module), name)


def _on_message(
    set_up: Callable[[str], None], message: str, *arguments: Any, **_options: object
) -> None:
    """Takes the lines that the import system prints for ``python -v``."""
    if message == _IMPORT_HAS_ENDED:
        note(arguments[0])
        set_up(arguments[0])


def _has_identity(value: Any, names: dict[str, Any]) -> bool:
    """Tells whether a copy would differ from the object, and pickle wouldn't find it by itself."""
    kind: Any = type(value)
    if kind is FunctionType or issubclass(kind, type):
        is_renamed = value.__name__ not in names and (
            getattr(value, "__module__", None) == names.get("__name__")
        )
        return is_renamed or "<" in value.__qualname__
    if kind is BuiltinFunctionType:
        return not issubclass(type(value.__self__), ModuleType | type | type(None))
    if kind is MethodType:
        return True
    if value is None or issubclass(kind, ModuleType | enum.Enum) or kind in copyreg.dispatch_table:
        return False
    is_constant = kind.__hash__ is not None and kind.__eq__ is not object.__eq__
    return not is_constant
