"""Gives the copy of a class its methods before its other attributes, which may hold its objects.

cloudpickle sets all attributes at once. An object among them would be built and hashed without its
class's ``__setstate__`` and ``__hash__``. Stored checkpoints name set_methods and fill_class.
"""

from __future__ import annotations

import inspect
import pickle
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions.memory import needs

if TYPE_CHECKING:
    from collections.abc import Callable

# An unpickler calls these on the objects that it builds.
_BUILDERS: Final = frozenset(
    {"__new__", "__hash__", "__eq__", "__setstate__", "__setattr__", "__setitem__", "append"}
)

# A namespace, and what is pickled in its place.
Space = tuple[dict[str, Any], object]


class Step:
    """Is unpickled as a call of a function. It tells when the pickler has got as far."""

    def __init__(self, *call: Any, reached: Callable[[], object] = lambda: None) -> None:
        self._function, *self._arguments = call
        self._reached = reached

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        self._reached()
        return self._function, tuple(self._arguments)


def bindings(kind: type, spaces: list[Space]) -> list[Step]:
    """Gives the steps that bind what the objects of a class need in its methods' namespaces."""
    return [
        Step(needs.bind, stand_in, needs.of_class(kind, _BUILDERS, space))
        for space, stand_in in spaces
    ]


def put_first(kind: type, reduced: Any, unfinished: set[type], then: list[Step]) -> Any:
    """Takes cloudpickle's way to pickle a class.

    The class is in unfinished while the pickler is at the methods that its objects need. The
    steps in then come after the methods, and before the other attributes.
    """
    match reduced:
        case (make, arguments, (dict(attributes), _) as state, None, None, fill):
            methods = {name: found for name, found in attributes.items() if _is_method(found)}
            builders = {name: methods.pop(name) for name in sorted(_BUILDERS & methods.keys())}
            steps = [
                Step(set_methods, kind, builders, reached=lambda: unfinished.add(kind)),
                Step(set_methods, kind, methods, reached=lambda: unfinished.discard(kind)),
                *then,
            ]
            return make, arguments, (steps, fill, state), None, None, fill_class
        case _:
            return reduced


def _is_method(attribute: object) -> bool:
    """Tells what is set early: methods, and the properties and constants that they may use."""
    kind = type(attribute)
    return kind in (FunctionType, staticmethod, classmethod, property) or kind in needs.ATOMS


def check_finished(value: object, unfinished: set[type]) -> None:
    """Refuses an object that would be built before the methods that build it."""
    if not unfinished.isdisjoint(inspect.getmro(type(value))):
        msg = (
            f"a special method of {type(value).__qualname__} refers to an object of that class; "
            "define the class at the top level of a module"
        )
        raise pickle.PicklingError(msg)


def set_methods(kind: type, methods: dict[str, Any]) -> None:
    """Sets methods, without asking the metaclass."""
    for name, method in methods.items():
        type.__setattr__(kind, name, method)


def fill_class(kind: type, filling: tuple[object, Callable[[type, Any], object], Any]) -> None:
    """Sets all attributes of a class."""
    _, fill, state = filling
    fill(kind, state)
