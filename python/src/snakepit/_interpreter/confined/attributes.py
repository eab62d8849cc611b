"""Keeps the attributes that cells set on the objects of libraries, as by ``frame.name = "sales"``.

A class that pickles itself often leaves them out. Checkpoints name the function fill.
"""

from __future__ import annotations

import enum
import functools
import sys
from typing import Any

from snakepit._interpreter.confined import extras, objects
from snakepit._interpreter.confined.imported import class_of
from snakepit._sessions.memory import picklers
from snakepit._sessions.pickling import cloud
from snakepit._sessions.pickling.deferred import Call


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
    return extras.to_pickle(frame, added)


def reduce(value: Any, reduced: Any) -> Any:
    """Adds to the pickle of any other library's object the public attributes that it lacks.

    Args:
        value: any object.
        reduced: its pickle, or None for its class's own. It's kept if nothing is missing.
    """
    kind: Any = type(value)
    if not _may_drop_attributes(kind):
        return reduced
    present = object.__getattribute__(value, "__dict__")
    public = [name for name in present if not str(name).startswith("_")]
    if not public:
        return reduced
    reduced = reduced or picklers.reducer_of(kind)(value)
    if not isinstance(reduced, tuple):
        return reduced
    make, arguments, state, items, pairs, setter = (*reduced, None, None, None, None)[:6]
    carried = _keys_in((arguments, state), depth=3)
    added = [name for name in public if name not in carried and not objects.setters_of(kind, name)]
    missing = extras.to_pickle(value, {name: present[name] for name in added})
    if not missing:
        return reduced
    # The object gets its state first, since an attribute may need its hash.
    with_state = Call(objects.fill_with_own, value, (state, setter, {}))
    return make, arguments, (with_state, missing), items, pairs, fill


def fill(made: Any, parts: tuple[None, dict[str, Any]]) -> None:
    """Sets the attributes that an object's library hasn't made again."""
    _, added = parts
    present = object.__getattribute__(made, "__dict__")
    for name, value in added.items():
        present.setdefault(name, value)


@functools.cache
def _may_drop_attributes(kind: Any) -> bool:
    """Tells a library's class that pickles itself, and whose objects take attributes."""
    others = *objects.LEFT_ALONE, enum.Enum, class_of("pandas.core.generic", "NDFrame")
    if not kind.__dictoffset__ or issubclass(kind, others) or objects.is_own(kind):
        return False
    if kind in cloud.REDUCERS:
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
