"""Finds the layers that decorators have put around a function."""

from __future__ import annotations

import collections
import functools
import gc
import inspect
import itertools
from types import FunctionType, MethodType, ModuleType
from typing import TYPE_CHECKING, Any, Final

from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Iterator

PARTIALS: Final = (functools.partial, functools.partialmethod)
_MAX_LAYERS: Final = 64
_MAX_HELD: Final = 512
_CONTAINERS: Final = (dict, list, tuple)


def layers_of(outer: object, origin: object = None) -> list[Any]:
    """Lists a callable and what it wraps, the outermost first.

    Args:
        outer: the callable, or a descriptor such as a classmethod.
        origin: the function that was decorated. With it, the list goes on through wrappers that
            don't say what they wrap.
    """
    layers = [outer]
    while len(layers) < _MAX_LAYERS:
        last = layers[-1]
        inner = _declared_inner(last)
        if inner is not None:
            layers.append(inner)
            continue
        if origin is None or any(layer is origin for layer in layers):
            break
        way = next((way for way in held_by(last) if way[-1] is origin), None)
        if way is None:
            break
        layers.append(way[0])
    return layers


def _declared_inner(layer: Any) -> object:
    if type(layer) in (MethodType, staticmethod, classmethod):
        return layer.__func__
    if isinstance(layer, (*PARTIALS, functools.singledispatchmethod)):
        return layer.func
    inner = getattr(layer, "__wrapped__", None)
    return inner if is_layer(inner) else None


def is_layer(value: object) -> bool:
    """Reports whether a value can be called, by itself or as an attribute of an instance."""
    kind = type(value)
    if issubclass(kind, type | ModuleType):
        return False
    return callable(value) or hasattr(kind, "__get__")


def held_by(wrapper: object) -> Iterator[tuple[Any, ...]]:
    """Gives the way to each callable in a wrapper's closure or attributes, the nearest first.

    A way is the callables that lead there, without the wrapper. No code of theirs runs.
    """
    seen = {id(wrapper)}
    left: collections.deque[tuple[object, tuple[Any, ...]]] = collections.deque([(wrapper, ())])
    while left and len(seen) < _MAX_HELD:
        holder, way = left.popleft()
        for value in itertools.islice(_contents(holder), _MAX_HELD):
            if id(value) in seen:
                continue
            if is_layer(value):
                seen.add(id(value))
                left.append((value, (*way, value)))
                yield (*way, value)
            elif type(value) in _CONTAINERS:
                seen.add(id(value))
                left.append((value, way))


def _contents(holder: object) -> list[object]:
    if type(holder) is not FunctionType:
        return gc.get_referents(holder)
    in_closure = gc.get_referents(*holder.__closure__ or ())
    return [*in_closure, holder.__defaults__, holder.__kwdefaults__]


def own_signature(layer: Any) -> inspect.Signature:
    """Gives the parameters of a layer itself; any arguments if it isn't written in Python."""
    if type(layer) is not FunctionType and inspect.isfunction(
        getattr(layer, "_self_wrapper", None)
    ):
        return _ANYTHING  # wrapt's proxy would show the parameters of what it wraps
    function = layer if inspect.isfunction(layer) else _call_method(layer)
    if function is None:
        return _ANYTHING
    return read_signature(function, follow=False)


def own_function(layer: Any) -> Any:
    """Gives the Python function that runs when a layer is called; None if there is none."""
    if type(layer) is FunctionType:
        return layer
    of_wrapt = getattr(layer, "_self_wrapper", None)
    if inspect.isfunction(of_wrapt):
        return of_wrapt
    if inspect.isfunction(layer):  # a proxy
        return layer
    method = _call_method(layer)
    return None if method is None else method.__func__


def _call_method(layer: object) -> MethodType | None:
    call = inspect.getattr_static(type(layer), "__call__", None)
    return MethodType(call, layer) if inspect.isfunction(call) else None


_ANYTHING: Final = read_signature(lambda *args, **_named: args)
