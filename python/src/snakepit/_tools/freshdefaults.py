"""Gives a decorated function the copies of its defaults below its wrappers.

A wrapper that uses all its arguments may hash them, as a cache does. So it mustn't get a list that
the caller hasn't sent. The author's own objects stay as they are: each wrapper gets a twin that
shares its state, and differs only in what it calls.
"""

from __future__ import annotations

import contextlib
import inspect
import itertools
import sys
from types import CellType, FunctionType, MethodType
from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._tools.hints import copier_of
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence


def below_wrappers(function: Any, layers: Sequence[Any], names: Collection[str]) -> Any:
    """Gives a twin of a function with these layers that copies the named defaults, or None."""
    chain = [layer for layer in layers if type(layer) not in (staticmethod, classmethod)]
    chain = chain if function is chain[0] else [function, *chain]  # a method, now bound
    if type(chain[-1]) is not FunctionType:
        return None
    twin: Any = _Filling(chain[-1], names)
    for layer, inner in reversed(list(itertools.pairwise(chain))):
        twin = _twin_of(layer, inner, twin)
        if twin is None:
            break
    return twin


class _Filling:
    """Stands for a function in every way, but for its defaults."""

    __slots__ = ("__weakref__", "_copiers", "_function")
    _copiers: list[tuple[str, int, Any, Any]]
    _function: FunctionType

    def __init__(self, function: FunctionType, names: Collection[str]) -> None:
        copiers = [
            (p.name, sys.maxsize if p.kind is p.KEYWORD_ONLY else place, p.default, copier)
            for place, p in enumerate(read_signature(function).parameters.values())
            if p.name in names and (copier := copier_of(p.default))
        ]
        object.__setattr__(self, "_function", function)
        object.__setattr__(self, "_copiers", copiers)

    def __call__(self, /, *positional: Any, **named: Any) -> Any:
        placed = list(positional)
        for name, place, default, copier in self._copiers:  # a wrapper may pass the default itself
            if place < len(placed):
                placed[place] = copier() if placed[place] is default else placed[place]
            elif named.get(name, default) is default:
                named[name] = copier()
        return self._function(*placed, **named)

    @override
    def __getattribute__(self, name: str) -> Any:
        is_own = name in _Filling.__slots__
        return object.__getattribute__(self, name) if is_own else getattr(self._function, name)

    @override
    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._function, name, value)

    @override
    def __eq__(self, other: object) -> bool:
        return other is self or other is self._function

    @override
    def __hash__(self) -> int:
        return hash(self._function)

    @override
    def __repr__(self) -> str:
        return repr(self._function)


def _twin_of(layer: Any, inner: Any, instead: Any) -> Any:
    """Gives what does as layer does, but calls instead for inner; None if it doesn't hold inner."""
    if type(layer) is MethodType:
        return MethodType(instead, layer.__self__) if layer.__func__ is inner else None
    if type(layer) is FunctionType:
        return _twin_function(layer, inner, instead)
    if type(inspect.getattr_static(type(layer), "__call__", None)) is not FunctionType:
        return None
    names = [name for name, value in getattr(layer, "__dict__", {}).items() if value is inner]
    if not set(names) - {"__wrapped__"}:
        return None
    with contextlib.suppress(TypeError):  # the class refuses subclasses
        held = dict.fromkeys(names, property(lambda _: instead))
        twin: Any = object.__new__(type(type(layer).__name__, (type(layer),), held))
        twin.__dict__ = layer.__dict__
        return twin
    return None


def _twin_function(wrapper: FunctionType, inner: Any, instead: Any) -> FunctionType | None:
    cells = wrapper.__closure__ or ()
    others = [cell for cell in cells if not _holds(cell, inner)]
    if len(others) == len(cells) or _lead_to(others, inner, {wrapper}):
        return None
    closure = tuple(CellType(instead) if _holds(cell, inner) else cell for cell in cells)
    twin = FunctionType(wrapper.__code__, wrapper.__globals__, None, wrapper.__defaults__, closure)
    for name in ("__kwdefaults__", "__dict__", "__name__", "__qualname__", "__module__", "__doc__"):
        setattr(twin, name, getattr(wrapper, name))
    return twin


def _lead_to(cells: Sequence[CellType], inner: Any, seen: set[FunctionType]) -> bool:
    """Reports whether the cells have another way to call inner, which a twin wouldn't replace."""
    for cell in cells:
        with contextlib.suppress(ValueError):  # it has no value yet
            value = cell.cell_contents
            is_function = type(value) is FunctionType
            if is_function and value in seen:
                continue
            if value is inner or inspect.getattr_static(value, "__wrapped__", None) is inner:
                return True
            if is_function and _lead_to(value.__closure__ or (), inner, seen | {value}):
                return True
    return False


def _holds(cell: CellType, value: Any) -> bool:
    with contextlib.suppress(ValueError):  # it has no value yet
        return cell.cell_contents is value
    return False
