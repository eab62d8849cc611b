"""Copies the objects of functools that hold a lock or a cache.

Stored checkpoints name the functions whose names begin with make and fill.
"""

from __future__ import annotations

import functools
from types import FunctionType
from typing import Any, Final

from snakepit._values.annotations import read_annotations

_CACHED: Final = type(functools.cache(len))
_DISPATCHER: Final[Any] = functools.singledispatch(len)
DESCRIPTORS: Final = (functools.cached_property, functools.singledispatchmethod)
# A new wrapper has its own.
_MADE_ANEW: Final = frozenset(
    {"lock", "_method_cache", "register", "dispatch", "registry", "_clear_cache"}
    | {"cache_parameters"}
)


def is_function(value: Any) -> bool:
    """Tells what ``cache``, ``lru_cache`` or ``singledispatch`` has made of a function."""
    kind = type(value)
    return kind is _CACHED or (kind is FunctionType and value.__code__ is _DISPATCHER.__code__)


def reduce_function(value: Any) -> tuple[Any, ...]:
    """Reduces a value for which is_function holds. A cache comes back empty."""
    if type(value) is _CACHED:
        return make_cache, (value.__wrapped__, value.cache_parameters()), _attributes(value)
    names = ("__name__", "__qualname__", "__module__", "__doc__")
    attributes = {name: getattr(value, name) for name in names} | _attributes(value)
    attributes["__annotations__"] = read_annotations(value)
    return make_dispatcher, (), (attributes, dict(value.registry)), None, None, fill_dispatcher


def reduce_descriptor(value: Any) -> tuple[Any, ...]:
    """Reduces one of DESCRIPTORS."""
    kind = type(value)
    base = next(base for base in DESCRIPTORS if issubclass(kind, base))
    return make_descriptor, (kind, base), _attributes(value)


def make_cache(function: Any, parameters: dict[str, Any]) -> Any:
    """Puts an empty cache around a function."""
    return functools.lru_cache(**parameters)(function)


def make_dispatcher() -> Any:
    """Makes a singledispatch function before its implementations, which may refer to it."""
    return functools.singledispatch(functools.partial(len))


def fill_dispatcher(function: Any, state: tuple[dict[str, Any], dict[type, Any]]) -> None:
    """Sets the attributes and the implementations of a singledispatch function."""
    attributes, registry = state
    for name, value in attributes.items():
        setattr(function, name, value)
    for kind, implementation in registry.items():
        function.register(kind, implementation)


def make_descriptor(kind: Any, base: Any) -> Any:
    """Makes a descriptor of functools, whose function the pickle then replaces."""
    made = base.__new__(kind)
    base.__init__(made, len)
    return made


def _attributes(value: object) -> dict[str, Any]:
    return {name: found for name, found in vars(value).items() if name not in _MADE_ANEW}
