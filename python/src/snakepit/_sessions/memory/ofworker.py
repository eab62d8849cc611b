"""Pickles what belongs to the worker as a reference, so that a session gets no copy of it.

A copy of the adapter would hold what that knows of other sessions, and a copy of a marker such as
``MISSING = object()`` isn't that marker. Stored checkpoints name find_adapter and find_marker.
"""

from __future__ import annotations

import io
import pickle
from typing import Any

from snakepit._sessions import ownmodules
from snakepit._sessions.memory import names


def reduce_adapter(value: object) -> Any:
    """Reduces an object of an adapter's class."""
    if ownmodules.adapters[type(value)] is value:
        return find_adapter, (type(value),)
    return value.__reduce_ex__(5)


def find_adapter(kind: type) -> object:
    """Gives the worker's instance of an adapter."""
    if kind not in ownmodules.adapters:
        msg = f"the memory refers to the adapter {kind.__qualname__}, and this worker has another"
        raise pickle.UnpicklingError(msg)
    return ownmodules.adapters[kind]


def reduce_marker(value: object) -> Any:
    """Reduces a plain ``object()``."""
    place = names.place_in_own_modules(value)
    return value.__reduce_ex__(5) if place is None else (find_marker, place)


def find_marker(module: str, name: str) -> object:
    """Gives what a module had under a name before the first call."""
    return names.Unpickler(io.BytesIO()).find_class(module, name)
