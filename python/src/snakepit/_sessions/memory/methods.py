"""Gives the copy of a class its methods before its other attributes, which may hold its objects.

cloudpickle sets all attributes at once. An object among them would be built and hashed without its
class's ``__setstate__`` and ``__hash__``. Stored checkpoints name set_methods and fill_class.
"""

from __future__ import annotations

from types import FunctionType
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory import needs
from snakepit._sessions.pickling.deferred import Call

if TYPE_CHECKING:
    from collections.abc import Callable

# An unpickler calls these on the objects that it builds.
_BUILDERS: Final = frozenset(
    {"__new__", "__hash__", "__eq__", "__setstate__", "__setattr__", "__setitem__", "append"}
)

# A namespace, and what is pickled in its place.
Space = tuple[dict[str, Any], object]


def bindings(kind: type, spaces: list[Space]) -> list[Call]:
    """Gives the steps that bind what the objects of a class need in its methods' namespaces."""
    return [
        Call(needs.bind, stand_in, needs.of_class(kind, _BUILDERS, space))
        for space, stand_in in spaces
    ]


def steps_for(kind: type, attributes: dict[str, Any], unfinished: set[type]) -> list[Call]:
    """Gives the steps that set the methods among a class's attributes.

    The class is in unfinished while the pickler is at the methods that its objects need.
    """
    methods = {name: found for name, found in attributes.items() if _is_method(found)}
    builders = {name: methods.pop(name) for name in sorted(_BUILDERS & methods.keys())}
    return [
        Call(set_methods, kind, builders, reached=lambda: unfinished.add(kind)),
        Call(set_methods, kind, methods, reached=lambda: unfinished.discard(kind)),
    ]


def _is_method(attribute: object) -> bool:
    """Tells what is set early: methods, and the properties and constants that they may use."""
    kind = type(attribute)
    return kind in (FunctionType, staticmethod, classmethod, property) or kind in needs.ATOMS


def set_methods(kind: type, methods: dict[str, Any]) -> None:
    """Sets methods, without asking the metaclass."""
    for name, method in methods.items():
        type.__setattr__(kind, name, method)


def fill_class(kind: type, filling: tuple[object, Callable[[type, Any], object], Any]) -> None:
    """Sets all attributes of a class."""
    _, fill, state = filling
    fill(kind, state)
