"""Finds the globals that a class needs while its objects are unpickled.

A namespace gets its names only when all its values are built. But to build an object, the
unpickler calls its ``__setstate__`` or ``__hash__``, which may use an import or a helper. So
these are bound ahead. Stored checkpoints name the function bind.
"""

from __future__ import annotations

import re
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

ATOMS: Final = frozenset({type(None), bool, int, float, complex, str, bytes})
_CODE: Final = (ModuleType, type, FunctionType, BuiltinFunctionType, re.Pattern)
_CONTAINERS: Final = (tuple, list, set, frozenset)
_CONSTRUCTORS: Final = ("__new__", "__init__", "__post_init__")
# Larger tables aren't searched for objects, and so aren't bound ahead.
_MAX_ITEMS: Final = 100_000


def of_class(kind: type, builders: Iterable[str], space: dict[str, Any]) -> dict[str, Any]:
    """Gives the items of a namespace that some methods of a class may use, at any depth.

    It leaves out what may hold an object of the class, or may not be fit for a pickle.
    """
    needed: dict[str, Any] = {}
    classes = [kind]
    names = list(builders)
    if any(_methods(kind, name, space) for name in ("__reduce__", "__reduce_ex__")):
        names += ["__reduce__", "__reduce_ex__", *_CONSTRUCTORS]
    seen: set[FunctionType] = set()
    waiting = [found for name in names for found in _methods(kind, name, space)]
    while waiting:
        function = waiting.pop()
        if function in seen:
            continue
        seen.add(function)
        for name in _names_in(function.__code__):
            waiting += [found for owner in classes for found in _methods(owner, name, space)]
            if name in needed or name not in space or not _is_safe(space[name]):
                continue
            value = needed[name] = space[name]
            if isinstance(value, type):
                classes.append(value)
                used = (*_CONSTRUCTORS, *function.__code__.co_names)
                waiting += [found for other in used for found in _methods(value, other, space)]
            waiting += _functions_of(value, space)
    return needed


def bind(space: dict[str, Any], items: dict[str, Any]) -> None:
    """Binds names in a namespace."""
    space.update(items)


def _methods(kind: type, name: str, space: dict[str, Any]) -> list[FunctionType]:
    attributes = [vars(owner)[name] for owner in kind.__mro__ if name in vars(owner)]
    return [found for attribute in attributes for found in _functions_of(attribute, space)]


def _functions_of(value: Any, space: dict[str, Any]) -> list[FunctionType]:
    """Gives the functions of a namespace that run when a value is used."""
    if type(value) is property:
        parts = [value.fget, value.fset]
    elif type(value) in (staticmethod, classmethod):
        parts = [value.__func__]
    else:
        parts = [value]
    return [part for part in parts if type(part) is FunctionType and part.__globals__ is space]


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)


def _is_safe(value: object) -> bool:
    """Tells code, and plain data."""
    parts: list[Any] = [value]
    for part in parts:
        kind = type(part)
        if kind is dict or kind in _CONTAINERS:
            if len(parts) + len(part) > _MAX_ITEMS:
                return False
            parts += [*part, *part.values()] if kind is dict else part
        elif kind not in ATOMS and not issubclass(kind, _CODE):
            return False
    return True
