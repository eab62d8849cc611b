"""Gives an object its hash before a cycle puts it into a set or a dict.

pickle makes an object empty, then builds its attributes, and then sets them. If these have the
object as a key, it's hashed while it's empty. So an object that hashes by value and may be in a
cycle is made with those attributes that can't lead back to it.
"""

from __future__ import annotations

import copyreg
import enum
import gc
import operator
import sys
from collections import deque
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory import copies, dicts, native
from snakepit._sessions.memory.needs import ATOMS
from snakepit._sessions.pickling.deferred import Call

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

# A value with more parts counts as one that leads back. A cycle has endlessly many.
_MAX_PARTS: Final = 64
_CONTAINERS: Final = (dict, list, set, frozenset, tuple, deque)
_NAMED: Final = (type, enum.Enum)
_NEW: Final = vars(copyreg)["__newobj__"]


def reducer_of(kind: Any, plain: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Takes the reducer that is right for the objects of a class outside cycles."""
    if kind.__hash__ in (None, object.__hash__) or not _is_made_of_attributes(kind):
        return plain
    return lambda value: _reduce(value, plain(value))


def _is_made_of_attributes(kind: Any) -> bool:
    is_by_state = kind.__reduce_ex__ is object.__reduce_ex__ and native.base_of(kind) is object
    return is_by_state and not any(dicts.has_own_hook(kind, name) for name in dicts.HOOKS)


def _reduce(value: object, reduced: tuple[Any, ...]) -> tuple[Any, ...]:
    _, arguments, state, *rest = reduced
    in_dict, in_slots = state if type(state) is tuple else (state, None)
    attributes = {**(in_dict or {}), **in_slots} if in_slots else in_dict
    if not attributes or not _may_lead_back(attributes.values()):
        return reduced
    early = {name: found for name, found in attributes.items() if not _may_lead_back((found,))}
    if not early:
        return reduced
    if list(early) != list(attributes)[: len(early)]:
        # The early attributes are removed at the last moment, so that vars() keeps its order.
        removal = Call(dict.clear, Call(getattr, value, "__dict__", {}))
        state = Call(operator.getitem, (state, removal), 0)
    # An earlier SDK ignores the first argument of make_class, and so loads what it could before.
    return copies.make_class, (early, _NEW, arguments), state, *rest


def _may_lead_back(values: Iterable[object]) -> bool:
    parts = list(values)
    limit = len(parts) + _MAX_PARTS
    for part in parts:
        kind: Any = type(part)
        if kind in ATOMS or issubclass(kind, _NAMED):
            continue
        if issubclass(kind, _CONTAINERS):
            if len(parts) + kind.__len__(part) > limit:
                return True
        elif kind.__hash__ is None and _is_array(kind):  # it hides its objects from gc
            return True
        parts += gc.get_referents(part)
        if len(parts) > limit:
            return True
    return False


def _is_array(kind: type) -> bool:
    return issubclass(kind, getattr(sys.modules.get("numpy"), "ndarray", ()))
