"""Pickles what belongs to the worker as a reference, so that a session gets no copy of it.

A copy of the adapter would hold what that knows of other sessions, and a copy of a marker such as
``MISSING = object()`` isn't that marker. A path in the session's folder would lead a copy of the
session to its source's files. Stored checkpoints name the functions whose names begin with find.
"""

from __future__ import annotations

import io
import pickle
from typing import TYPE_CHECKING, Any

from snakepit._sessions import ownmodules
from snakepit._sessions.folder import own_folder
from snakepit._sessions.memory import names

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import PurePath


def is_of_adapter(kind: type) -> bool:
    """Tells the class of an adapter's instance."""
    return any(type(adapter) is kind for adapter in ownmodules.adapters)


def reduce_adapter(value: object) -> Any:
    """Reduces an object of an adapter's class."""
    if any(adapter is value for adapter in ownmodules.adapters):
        return find_adapter, ()
    return value.__reduce_ex__(5)


def find_adapter() -> object:
    """Runs where the unpickler has no adapter."""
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


def path_reducer() -> Callable[[PurePath], Any] | None:
    """Gives the reducer of paths, or None in a worker whose session has no folder."""
    folder = own_folder()
    if folder is None:
        return None

    def reduce(path: PurePath) -> Any:
        if path.is_relative_to(folder):
            return find_path, (type(path), str(path.relative_to(folder)))
        return path.__reduce_ex__(5)

    return reduce


def find_path(kind: type[PurePath], rest: str) -> PurePath:
    """Gives a path in this worker's folder."""
    folder = own_folder()
    if folder is None:
        raise pickle.UnpicklingError("the memory has a path in a folder of worker_per_session")
    return kind(folder, rest)
