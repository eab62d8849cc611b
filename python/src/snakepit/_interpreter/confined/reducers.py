"""How the functions and classes of cells are pickled. Checkpoints name this module's functions.

cloudpickle does most of it. But it gives each function a copy of the globals that it uses, and a
cell's function must see what later cells bind.
"""

from __future__ import annotations

import argparse
import functools
import importlib.util
import marshal
import math
import pickle
import sys
import types
import typing
from pathlib import Path
from typing import Any, Final

from typing_extensions import override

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
from snakepit._interpreter.confined.deferred import Call
from snakepit._sessions.memory import copies, methods, names, wrappers
from snakepit._values.annotations import make_readable


class Namespace:
    """Is unpickled as the namespace of the cells."""

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        return namespace, ()


# A pickle has each of them once, however often it's used.
_MATH_NAN: Final = Call(moduleobjects.find, "math", "nan")
_NUMPY_NAN: Final = Call(moduleobjects.find, "numpy", "nan")
_SUPPRESS: Final = Call(moduleobjects.find, "argparse", "SUPPRESS")


@functools.cache
def pickler_class() -> Any:
    """Gives the class that pickles variables. Its unpickler needs persistent_load."""
    base = importlib.import_module("cloudpickle").Pickler
    inherited = base.reducer_override

    def reducer_override(self: Any, value: Any) -> Any:
        kind = type(value)
        if self.unfinished:
            methods.check_finished(value, self.unfinished)
        if kind is types.FunctionType and value.__globals__ is namespace():
            return _reduce_function(self, value)
        if kind is types.CodeType:
            return load_code, (marshal.dumps(value), importlib.util.MAGIC_NUMBER)
        if kind is typing.ForwardRef:
            return copies.reduce_reference(value)
        if wrappers.is_function(value) and not _is_of_module(value):
            return wrappers.reduce_function(value)
        if "polars" in sys.modules:
            reduced = polarsframes.reduce(value)
            if reduced is not None:
                return reduced
        if issubclass(kind, type):
            return _reduce_class(self, value, inherited(self, value))
        if kind is types.FunctionType:
            make_readable(value)
            return _reduce_other_function(self, value, inherited(self, value))
        if kind is types.ModuleType:
            _refuse_unnamed(value)
        reduced = views.reduce(value) or objects.reduce(value) or losses.reduce(value)
        return attributes.reduce(value, reduced) or inherited(self, value)

    body = {"reducer_override": reducer_override, "persistent_id": staticmethod(_stand_in)}
    return type("VariablePickler", (base,), {**body, "unfinished": ()})


def persistent_load(loaded: object) -> object:
    """Takes what a stand-in has been unpickled as."""
    return loaded


def _stand_in(value: object) -> Call | None:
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


def _reduce_class(pickler: object, kind: type, reduced: Any) -> Any:
    if not copies.is_copy(reduced):
        return reduced
    if place := names.place_in_library(kind):
        return moduleobjects.find, place
    copy = copies.correct_class(pickler, kind, reduced, [(namespace(), Namespace())])
    return classes.without_hooks(kind, copy)


def _is_of_module(function: Any) -> bool:
    has_name = hasattr(function, "__qualname__") and function.__module__ != "__main__"
    return has_name and names.is_bound_now(function)


def _reduce_function(pickler: object, function: types.FunctionType) -> tuple[Any, ...]:
    """Makes the function before its attributes and its cells' values, which may refer to it."""
    arguments = function.__code__, copies.empty_cells(pickler, function)
    return make_function, arguments, copies.state_of(function), None, None, copies.fill_function


def _reduce_other_function(pickler: object, function: types.FunctionType, reduced: Any) -> Any:
    """Gives a closure of one of the session's own modules the live globals of that module."""
    name = str(function.__globals__.get("__name__"))
    is_of_module = getattr(sys.modules.get(name), "__dict__", None) is function.__globals__
    file = str(function.__globals__.get("__file__"))
    is_own = paths.below_folder(file) is not None and Path(file).exists()
    if reduced is NotImplemented or not (is_of_module and is_own):
        return copies.correct_function(pickler, function, reduced)
    _, arguments, *rest = _reduce_function(pickler, function)
    return make_function_of_module, (name, *arguments), *rest


def _refuse_unnamed(module: types.ModuleType) -> None:
    """Refuses a module that no import finds, if a copy would be apart from its functions."""
    space = vars(module)
    if sys.modules.get(str(space.get("__name__"))) is module:
        return
    if any(type(v) is types.FunctionType and v.__globals__ is space for v in space.values()):
        raise pickle.PicklingError("no import finds this module; load it again")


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
