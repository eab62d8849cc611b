"""Gives an object its hash before a cycle puts it into a set or a dict.

pickle makes an object empty, then builds its attributes, and then sets them. If these have the
object as a key, it's hashed while it's empty. So an object that hashes by value and may be in a
cycle is made with those attributes that can't lead back to it.
"""

from __future__ import annotations

import copyreg
import dataclasses
import enum
import functools
import gc
import operator
import sys
from collections import deque
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory import copies, dicts, native
from snakepit._sessions.memory.needs import ATOMS
from snakepit._sessions.pickling.deferred import Call

if TYPE_CHECKING:
    from collections.abc import Callable

# A value with more parts counts as one that leads back. A cycle has endlessly many.
_MAX_PARTS: Final = 64
# Many objects may share one list, so a longer one isn't read.
_MAX_ATOMS: Final = 2048
_SEQUENCES: Final = (list, set, frozenset, tuple, deque)
_CONTAINERS: Final = (dict, *_SEQUENCES)
_NEW: Final = vars(copyreg)["__newobj__"]

# What the walk does at an object: it passes, looks inside, counts the items first, or gives up.
_LEAF, _OBJECT, _CONTAINER, _OPAQUE = range(4)


class _Roles(dict[type, int]):
    """Has the role of each class that the walk has met."""

    def __missing__(self, kind: type) -> int:
        role = _OBJECT
        if kind in ATOMS or issubclass(kind, (type, enum.Enum)):
            role = _LEAF
        elif issubclass(kind, _CONTAINERS):
            role = _CONTAINER
        elif issubclass(kind, getattr(sys.modules.get("numpy"), "ndarray", ())):
            role = _OPAQUE  # it hides its objects from gc
        self[kind] = role
        return role


def reducer_of(kind: Any, plain: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Takes the reducer that is right for the objects of a class outside cycles."""
    if kind.__hash__ in (None, object.__hash__) or not _is_made_of_attributes(kind):
        return plain
    return functools.partial(_reduce, plain, _hashed_fields(kind), _Roles())


def _is_made_of_attributes(kind: Any) -> bool:
    is_by_state = kind.__reduce_ex__ is object.__reduce_ex__ and native.base_of(kind) is object
    return is_by_state and not any(dicts.has_own_hook(kind, name) for name in dicts.HOOKS)


def _hashed_fields(kind: Any) -> set[str]:
    """Gives the fields that a hash uses if dataclasses has generated it, and else none."""
    code = getattr(kind.__hash__, "__code__", None)
    owner = next(base for base in kind.__mro__ if "__hash__" in vars(base))
    is_generated = code is not None and code.co_qualname.startswith("__create_fn__.")
    fields = dataclasses.fields(owner) if is_generated and dataclasses.is_dataclass(owner) else ()
    return {field.name for field in fields if (field.compare if field.hash is None else field.hash)}


def _reduce(plain: Callable[[Any], Any], hashed: set[str], roles: _Roles, value: object) -> Any:
    reduced = plain(value)
    attributes = reduced[2] or {}
    if type(attributes) is tuple:  # those in the dict, and those in slots
        attributes = {**(attributes[0] or {}), **attributes[1]}
    if attributes.keys() <= hashed:  # no part of them gives the hash, so the walk is spared
        return reduced
    for found in attributes.values():
        if roles[type(found)] and _may_lead_back(found, value, roles):
            break
    else:
        return reduced
    _, arguments, state, *rest = reduced
    early = {
        name: other
        for name, other in attributes.items()
        if other is not found and not _may_lead_back(other, value, roles)
    }
    if not early:
        return reduced
    if list(early) != list(attributes)[: len(early)]:
        # The early attributes are removed at the last moment, so that vars() keeps its order.
        removal = Call(dict.clear, Call(getattr, value, "__dict__", {}))
        state = Call(operator.getitem, (state, removal), 0)
    # An earlier SDK ignores the first argument of make_class, and so loads what it could before.
    return copies.make_class, (early, _NEW, arguments), state, *rest


def _may_lead_back(attribute: object, owner: object, roles: _Roles) -> bool:
    parts: list[Any] = [attribute]
    for part in parts:
        role = roles[type(part)]
        if role == _LEAF or _has_only_atoms(part):
            continue
        if part is owner or role == _OPAQUE or (role == _CONTAINER and len(part) > _MAX_PARTS):
            return True
        parts += gc.get_referents(part)
        if len(parts) > _MAX_PARTS:
            return True
    return False


def _has_only_atoms(part: Any) -> bool:
    is_short = type(part) in _SEQUENCES and len(part) <= _MAX_ATOMS
    return is_short and ATOMS.issuperset(map(type, part))
