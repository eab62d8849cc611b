"""Keeps the attributes that cells set on the objects of libraries, as by ``frame.name = "sales"``.

A class that pickles itself often leaves them out. One that can't be pickled mustn't cost its
object. Checkpoints name the function fill.
"""

from __future__ import annotations

import copyreg
import enum
import functools
import sys
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from snakepit._interpreter.confined import objects
from snakepit._interpreter.confined.imported import class_of
from snakepit._sessions.memory import picklers

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(slots=True)
class _Trial:
    """The dicts keep each object alive, and so its id."""

    seen: dict[int, object] = field(default_factory=dict)
    """The objects with added attributes in the variable that is being tried."""
    is_bare: bool = False
    """This try leaves out all added attributes."""
    bare: dict[int, object] = field(default_factory=dict)
    """The objects that all further pickles have without them."""


_trial: Final = _Trial()


def added_to(frame: Any) -> dict[str, Any]:
    """Gives the attributes that a frame's pickle is to have beside those of pandas."""
    kind = type(frame)
    # A subclass with a way of its own may leave them out on purpose.
    has_own_way = kind.__getstate__ is not sys.modules["pandas.core.generic"].NDFrame.__getstate__
    if has_own_way:
        return {}
    own = {"_attrs", *getattr(kind, "_internal_names_set", ())}
    base = next(base for base in kind.__mro__ if base.__module__.partition(".")[0] == "pandas")
    added = {k: v for k, v in vars(frame).items() if k not in own and not hasattr(base, k)}
    return _on_trial(frame, added)


def reduce(value: Any, reduced: Any) -> Any:
    """Adds to the pickle of any other library's object the public attributes that it lacks.

    Args:
        value: any object.
        reduced: its pickle, or None for its class's own. It comes back if nothing is missing.
    """
    kind: Any = type(value)
    if not _may_drop_attributes(kind):
        return reduced
    known = objects.names_of_library(kind)
    present = object.__getattribute__(value, "__dict__")
    added = {k: v for k, v in present.items() if k not in known and not str(k).startswith("_")}
    if not added:
        return reduced
    reduced = reduced or picklers.reducer_of(kind)(value)
    if not isinstance(reduced, tuple):
        return reduced
    make, arguments, state, items, pairs, setter = (*reduced, None, None, None, None)[:6]
    carried = _keys_in((arguments, state), depth=3)
    missing = _on_trial(value, {k: v for k, v in added.items() if k not in carried})
    return (make, arguments, (state, setter, missing), items, pairs, fill) if missing else reduced


def fill(made: Any, parts: tuple[Any, Any, dict[str, Any]]) -> None:
    """Sets an object's state, and then the attributes that its library hasn't made again."""
    state, setter, added = parts
    objects.fill_with_own(made, (state, setter, {}))
    present = object.__getattribute__(made, "__dict__")
    for name, value in added.items():
        present.setdefault(name, value)


def are_left_out_of(dump: Callable[[], object]) -> bool:
    """Runs a pickle, and again without the added attributes if it fails with them.

    If only that succeeds, all later pickles leave out the attributes of these objects.
    """
    _trial.seen.clear()
    try:
        dump()
    except Exception:
        if not _trial.seen:
            raise
    else:
        return False
    _trial.is_bare = True
    try:
        dump()
    finally:
        _trial.is_bare = False
    _trial.bare.update(_trial.seen)
    return True


def _on_trial(value: object, added: dict[str, Any]) -> dict[str, Any]:
    """Gives those of an object's added attributes that the present pickle is to have."""
    if not added or id(value) in _trial.bare:
        return {}
    _trial.seen[id(value)] = value
    return {} if _trial.is_bare else added


@functools.cache
def _may_drop_attributes(kind: Any) -> bool:
    """Tells a library's class that pickles itself, and whose objects take attributes."""
    others = *objects.LEFT_ALONE, enum.Enum, class_of("pandas.core.generic", "NDFrame")
    if not kind.__dictoffset__ or issubclass(kind, others) or objects.is_own(kind):
        return False
    if kind in copyreg.dispatch_table or kind in sys.modules["cloudpickle"].Pickler.dispatch_table:
        return False
    ways = "__reduce__", "__reduce_ex__", "__getstate__"
    return any(getattr(kind, way) is not getattr(object, way) for way in ways)


def _keys_in(part: object, depth: int) -> set[object]:
    """Gives the keys of the dicts at the top of a pickle's state."""
    if type(part) is dict:
        return set(part)
    if type(part) is not tuple or depth == 0:
        return set()
    return {key for item in part for key in _keys_in(item, depth - 1)}
