"""Pickles the objects of a session's own classes, so that no constructor of these runs again.

A ``__new__`` may count the objects, or convert a value once more. Checkpoints name this module's
functions.
"""

from __future__ import annotations

import contextlib
import copyreg
import functools
import sys
from typing import Any, Final

from snakepit._interpreter.confined import paths
from snakepit._sessions.memory import wrappers
from snakepit._sessions.memory.needs import ATOMS

_OWN_WAYS: Final = frozenset(
    {
        "__reduce__",
        "__reduce_ex__",
        "__getnewargs__",
        "__getnewargs_ex__",
        "__getstate__",
        "__setstate__",
    }
)
# The classes of these modules pickle as a call with their value, or have no content at all.
_OF_VALUES: Final = frozenset(
    {"builtins", "datetime", "decimal", "fractions", "collections"}
    | {"abc", "collections.abc", "numbers", "typing"}
)
# Others have reducers of their own in a memory.
_LEFT_ALONE: Final = (BaseException, dict, type, *wrappers.DESCRIPTORS)
# A longer tuple is no key of an object, and many objects may share it.
_MAX_KEY_PARTS: Final = 16
_NEW: Final = vars(copyreg)["__newobj__"]


def reduce(value: Any) -> Any:
    """Gives None unless the object is of a class that cells or their modules have defined."""
    kind: Any = type(value)
    base = _base_of(kind)
    if base is None:
        return None
    if base is object:
        return _reduce_without_value(value)
    make, arguments, *more = value.__reduce_ex__(5)
    state, items = (*more, None, None)[:2]
    if make is not _NEW and make is not kind:
        return None
    call = (base, kind, arguments[1:], False) if make is _NEW else (base, kind, arguments, True)
    state = state or object.__getstate__(value)  # Decimal and date leave the attributes out
    if items is None:
        return make_value, call, state, None, None, fill
    return make_value, call, (base, list(base.__iter__(value)), state), None, None, fill_items


def _reduce_without_value(value: Any) -> Any:
    kind: Any = type(value)
    # pickle would ask an empty object's __getattr__ for __setstate__.
    is_plain = kind.__new__ is object.__new__ and not _has_getattr(kind)
    has_own_hash = kind.__hash__ not in (None, object.__hash__)
    if (is_plain and not has_own_hash) or _is_only_one(value):
        return None
    make, arguments, state, *_ = value.__reduce_ex__(5)
    constants = _constants_in(state) if has_own_hash else None
    if constants is not None:
        return make_keyed, (kind, constants), state, None, None, fill
    if is_plain:
        return make, arguments, state
    return object.__new__, (kind,), state, None, None, fill


def _has_getattr(kind: type) -> bool:
    return any("__getattr__" in vars(base) for base in kind.__mro__)


def _is_only_one(value: object) -> bool:
    """Tells a singleton of a module's class. The module begins anew, and must hear of it."""
    kind = type(value)
    if not _has_maker_in_module(kind, object):
        return False
    held = [found for base in kind.__mro__[:-1] for found in vars(base).values()]
    if kind.__module__ != "__main__":
        held += getattr(sys.modules.get(kind.__module__), "__dict__", {}).values()
    held += [found.get(kind) for found in held if type(found) is dict]
    return any(found is value for found in held)


@functools.cache
def _base_of(kind: Any) -> Any:
    """Gives the class that holds an object's value, or None if its pickle is right as it is."""
    if not _is_own(kind) or issubclass(kind, _LEFT_ALONE) or kind in copyreg.dispatch_table:
        return None
    holders = []
    for base in kind.__mro__[:-1]:
        is_own, has_way = _is_own(base), not _OWN_WAYS.isdisjoint(vars(base))
        is_holder = not is_own and (has_way or "__new__" in vars(base))
        if (is_own and has_way) or (is_holder and base.__module__ not in _OF_VALUES):
            return None
        if is_holder:
            holders.append(base)
    if holders:
        return None if holders[0].__new__ is object.__new__ else holders[0]
    return object


def _is_own(kind: type) -> bool:
    file = getattr(sys.modules.get(str(kind.__module__)), "__file__", None)
    return kind.__module__ == "__main__" or paths.below_folder(str(file)) is not None


def _constants_in(state: Any) -> Any:
    """Gives the attributes that can't lead back to their object as a state; None if none can."""
    parts = [part or {} for part in (state if isinstance(state, tuple) else (state, None))]
    if all(_is_constant(value) for part in parts for value in part.values()):
        return None
    return tuple({k: v for k, v in part.items() if _is_constant(v)} or None for part in parts)


def _is_constant(value: Any) -> bool:
    kind = type(value)
    if kind in (tuple, frozenset):
        return len(value) <= _MAX_KEY_PARTS and all(map(_is_constant, value))
    return kind in ATOMS or kind.__module__ in ("datetime", "decimal", "uuid")


def make_keyed(kind: type, constants: Any) -> Any:
    """Makes an object that has its hash at once, since a cycle puts it into dicts half built."""
    made: Any = object.__new__(kind)
    fill(made, constants)
    return made


def make_value(base: Any, kind: Any, arguments: tuple[Any, ...], with_init: bool) -> Any:
    """Makes an object with the constructor of its class's base."""
    made = base.__new__(kind, *arguments)
    if with_init and base.__init__ is not object.__init__:
        base.__init__(made, *arguments)
    elif base.__hash__ is not None and _has_maker_in_module(kind, base):
        with contextlib.suppress(Exception):  # the class may take other arguments
            known = kind.__new__(kind, *arguments)
            if type(known) is kind and base.__eq__(known, made) is True:
                return known
    return made


def _has_maker_in_module(kind: type, base: type) -> bool:
    """Tells a ``__new__`` that may keep one object for each value, in a table that is new."""
    below = kind.__mro__[: kind.__mro__.index(base)]
    return any("__new__" in vars(found) and found.__module__ != "__main__" for found in below)


def fill(made: Any, state: Any) -> None:
    """Sets an object's attributes, in their order."""
    in_dict, in_slots = state if isinstance(state, tuple) else (state, None)
    if in_dict:
        attributes = object.__getattribute__(made, "__dict__")
        for name in in_dict:
            attributes.pop(name, None)
        attributes.update(in_dict)
    for name, value in (in_slots or {}).items():
        object.__setattr__(made, name, value)


def fill_items(made: Any, parts: tuple[Any, list[Any], Any]) -> None:
    """Sets the items of a list or a deque without its class's own methods, and its attributes."""
    base, items, state = parts
    base.extend(made, items)
    fill(made, state)
