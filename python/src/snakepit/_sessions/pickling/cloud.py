"""All that the SDK knows of cloudpickle's insides.

pyproject.toml allows only the versions for which this holds. Each tuple is unpacked whole, so that
another shape raises. Where cloudpickle isn't installed, values that need no copy of code are kept.
"""

# ruff: noqa: SLF001  the purpose of this module

from __future__ import annotations

import copyreg
import pickle
from importlib import import_module
from types import CodeType
from typing import TYPE_CHECKING, Any, Final, NamedTuple, NoReturn

from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from types import CellType, FunctionType


def _import() -> Any:
    try:
        return import_module("cloudpickle").cloudpickle
    except ImportError:
        return None


class _PlainPickler(pickle.Pickler):
    dispatch_table = copyreg.dispatch_table

    @override
    def reducer_override(self, _value: object) -> Any:
        return NotImplemented


_inside: Final = _import()

Pickler: Final[Any] = _PlainPickler if _inside is None else _inside.Pickler
REDUCERS: Final[Mapping[type, Any]] = Pickler.dispatch_table
"""Those of cloudpickle, and those that copyreg has at the moment."""
NO_FILE: Final = "<dynamic-code>"
"""The name of the file of copied code."""


class ClassCopy(NamedTuple):
    """``make(*arguments)`` makes a class, and ``fill(made, (attributes, slots))`` fills it."""

    make: Callable[..., type]
    arguments: tuple[Any, ...]
    attributes: dict[str, Any]
    slots: dict[str, Any]
    fill: Callable[[type, Any], object]

    def arguments_with(self, layout: dict[str, Any]) -> tuple[Any, ...]:
        """Gives the arguments for a class that is no enum, with more items in its first body.

        They lack the id by which a load would find and change a class of the worker.
        """
        metaclass, name, bases, body, _id, _extra = self.arguments
        return metaclass, name, bases, {**body, **layout}, None, None


def copy_of_class(kind: type, *, always: bool = False) -> ClassCopy | None:
    """Gives None for a class that cloudpickle would name, unless always is set."""
    if _inside is None:
        return _refuse_copy(kind) if always else None
    # cloudpickle's public way to ask for a copy covers whole modules, and all its users.
    reduced = _inside._dynamic_class_reduce(kind) if always else _inside._class_reduce(kind)
    makers = _inside._make_skeleton_class, _inside._make_skeleton_enum
    if reduced is NotImplemented or reduced[0] not in makers:
        return None
    make, arguments, (attributes, slots), _items, _pairs, fill = reduced
    return ClassCopy(make, arguments, attributes, slots, fill)


def has_name(function: FunctionType) -> bool:
    """Tells a function that cloudpickle wouldn't copy."""
    if _inside is None:
        return "<" not in function.__qualname__
    return bool(_inside._should_pickle_by_reference(function))


def reduce_function(
    pickler: Any, function: FunctionType, cells: tuple[CellType, ...] | None
) -> tuple[Any, ...]:
    """Copies a function and the globals that it uses. The copy has these cells."""
    if _inside is None:
        _refuse_copy(function)
    make, (code, space, name, defaults, _cells), *rest = pickler._dynamic_function_reduce(function)
    return make, (code, space, name, defaults, cells), *rest


def reduce_code(code: CodeType) -> tuple[Any, tuple[Any, ...]]:
    """Gives CodeType, and the arguments from which it makes a copy."""
    make, arguments = REDUCERS[CodeType](code)
    return make, arguments


def _refuse_copy(value: Any) -> NoReturn:
    name = f"{value.__module__}.{value.__qualname__}"
    msg = f"a call has made {name}, so a new worker doesn't have it; install cloudpickle to keep it"
    raise pickle.PicklingError(msg)
