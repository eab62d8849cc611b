"""The rules by which variables are pickled. Checkpoints name this module's functions.

cloudpickle does most of it. But it gives each function a copy of the globals that it uses, and a
cell's function must see what later cells bind.
"""

from __future__ import annotations

import argparse
import importlib.util
import marshal
import math
import pickle
import sys
import types
import typing
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from snakepit._interpreter.confined import (
    attributes,
    classes,
    losses,
    moduleobjects,
    objects,
    paths,
    polarsframes,
    views,
)
from snakepit._sessions.memory import copies, names, wrappers
from snakepit._sessions.pickling import cloud
from snakepit._sessions.pickling.deferred import Call
from snakepit._sessions.pickling.pickler import Pickler, Rule
from snakepit._values.annotations import make_readable

# A pickle has each of them once, however often it's used.
_MATH_NAN: Final = Call(moduleobjects.find, "math", "nan")
_NUMPY_NAN: Final = Call(moduleobjects.find, "numpy", "nan")
_SUPPRESS: Final = Call(moduleobjects.find, "argparse", "SUPPRESS")


def stand_in(value: object) -> Call | None:
    """Replaces what belongs to this process. Only this hook of a pickler sees texts and dicts."""
    if type(value) is str:
        if value is argparse.SUPPRESS:  # argparse compares it by identity
            return _SUPPRESS
        rest = paths.below_folder(value) if paths.folder in value else None
        return None if rest is None else Call(paths.in_folder, rest)
    if type(value) is float:
        return _named_nan(value) if math.isnan(value) else None
    if type(value) is dict and value is namespace():  # pickle would copy it as any dict
        return Call(namespace)
    if moduleobjects.key_of(value) not in moduleobjects.places:
        return None
    place = moduleobjects.place_of(value)
    return None if place is None else Call(moduleobjects.find, *place)


def _named_nan(value: float) -> Call | None:
    """Sets and dicts tell NaNs apart by identity, which pickle doesn't keep for floats."""
    if value is math.nan:  # noqa: PLW0177  that very object
        return _MATH_NAN
    return _NUMPY_NAN if value is getattr(sys.modules.get("numpy"), "nan", None) else None


def _reduce_code(_pickler: Pickler, code: types.CodeType) -> Any:
    return load_code, (marshal.dumps(code), importlib.util.MAGIC_NUMBER)


def _reduce_wrapper(_pickler: Pickler, value: Any) -> Any:
    """Copies what functools has made of a function, unless a module has it."""
    if not wrappers.is_function(value):
        return None
    has_name = hasattr(value, "__qualname__") and value.__module__ != "__main__"
    return None if has_name and names.is_bound_now(value) else wrappers.reduce_function(value)


def _reduce_of_polars(_pickler: Pickler, value: Any) -> Any:
    return polarsframes.reduce(value) if "polars" in sys.modules else None


def _reduce_class(pickler: Pickler, kind: type) -> Any:
    copy = cloud.copy_of_class(kind)
    if copy is None:
        return None
    if place := names.place_in_library(kind):
        return moduleobjects.find, place
    reduced = copies.reduce_class(pickler, kind, copy, [(namespace(), Call(namespace))])
    return classes.without_hooks(kind, reduced)


def _reduce_function(pickler: Pickler, function: types.FunctionType) -> Any:
    """Gives a function of a cell, or a closure of the session's own modules, its live globals."""
    if function.__globals__ is namespace():
        return _with_live_globals(pickler, function, make_function)
    make_readable(function)
    if cloud.has_name(function):
        return NotImplemented
    name = str(function.__globals__.get("__name__"))
    is_of_module = getattr(sys.modules.get(name), "__dict__", None) is function.__globals__
    file = str(function.__globals__.get("__file__"))
    if is_of_module and paths.below_folder(file) is not None and Path(file).exists():
        return _with_live_globals(pickler, function, make_function_of_module, name)
    return copies.reduce_function(pickler, function)


def _with_live_globals(
    pickler: Pickler, function: types.FunctionType, make: Callable[..., object], *first: str
) -> tuple[Any, ...]:
    """Makes the function before its attributes and its cells' values, which may refer to it."""
    arguments = *first, function.__code__, copies.empty_cells(pickler, function)
    return make, arguments, copies.state_of(function), None, None, copies.fill_function


def _refuse_unnamed(_pickler: Pickler, module: types.ModuleType) -> None:
    """Refuses a module that no import finds, if a copy would be apart from its functions."""
    if type(module) is not types.ModuleType:
        return
    space = vars(module)
    if sys.modules.get(str(space.get("__name__"))) is module:
        return
    if any(type(v) is types.FunctionType and v.__globals__ is space for v in space.values()):
        raise pickle.PicklingError("no import finds this module; load it again")


def _reduce_object(_pickler: Pickler, value: Any) -> Any:
    if issubclass(type(value), type):
        return None
    reduced = views.reduce(value) or objects.reduce(value) or losses.reduce(value)
    return attributes.reduce(value, reduced)


RULES: Final = (
    Rule(types.CodeType, _reduce_code),
    Rule(typing.ForwardRef, lambda _, reference: copies.reduce_reference(reference)),
    Rule(Callable, _reduce_wrapper),
    Rule(types.FunctionType, _reduce_function),
    Rule(type, _reduce_class),
    Rule(types.ModuleType, _refuse_unnamed),
    Rule(object, _reduce_of_polars),
    Rule(object, _reduce_object),
)
"""They go with stand_in."""


def namespace() -> dict[str, Any]:
    """Gives the namespace of the cells."""
    return vars(sys.modules["__main__"])


def load_code(data: bytes, magic: bytes) -> Any:
    """Refuses the bytecode of another version of Python, which could crash or compute nonsense."""
    if magic != importlib.util.MAGIC_NUMBER:
        raise ValueError("another version of Python has compiled the function")
    return marshal.loads(data)  # noqa: S302  the session's own, in its sandbox


def make_function(
    code: types.CodeType, cells: tuple[types.CellType, ...] | None
) -> types.FunctionType:
    """Makes a function whose globals are the live namespace."""
    return types.FunctionType(code, namespace(), closure=cells)


def make_function_of_module(
    module: str, code: types.CodeType, cells: tuple[types.CellType, ...] | None
) -> types.FunctionType:
    """Makes a function whose globals are those of a module."""
    return types.FunctionType(code, vars(importlib.import_module(module)), closure=cells)
