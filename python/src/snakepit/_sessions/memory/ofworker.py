"""Pickles what belongs to the worker as a reference, so that a session gets no copy of it.

A copy of the adapter would hold what that knows of other sessions, and a copy of a marker such as
``MISSING = object()`` isn't that marker. Stored checkpoints name find_adapter and find_marker.
"""

from __future__ import annotations

import io
import pickle
from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._sessions import ownmodules
from snakepit._sessions.memory import names

if TYPE_CHECKING:
    from collections.abc import Callable


class Unpickler(names.Unpickler):
    """Gives the memory the instance of its worker's adapter."""

    adapter: object | None = None

    @override
    def find_class(self, module: str, name: str, /) -> Any:
        if (module, name) == (__name__, "find_adapter") and self.adapter is not None:
            return lambda: self.adapter
        return super().find_class(module, name)


def is_of_adapter(kind: type) -> bool:
    """Tells the class of an adapter's instance."""
    return any(type(adapter) is kind for adapter in ownmodules.adapters)


def reduce_adapter(value: object) -> Any:
    """Reduces an object of an adapter's class."""
    if any(adapter is value for adapter in ownmodules.adapters):
        return find_adapter, ()
    return value.__reduce_ex__(5)


def find_adapter() -> object:
    """Runs where the Unpickler has no adapter."""
    raise pickle.UnpicklingError("the memory refers to the adapter, which is no class any more")


def marker_reducer() -> Callable[[object], Any]:
    """Gives the reducer of plain ``object()``s, for one pickle."""
    places = names.places_of_markers()
    return lambda value: (find_marker, places[value]) if value in places else (object, ())


def find_marker(module: str, name: str) -> object:
    """Gives what a module had under a name before the first call."""
    try:
        return names.Unpickler(io.BytesIO()).find_class(module, name)
    except AttributeError:
        msg = f"the memory refers to the marker {module}.{name}; an alias can keep that name"
        raise pickle.UnpicklingError(msg) from None
