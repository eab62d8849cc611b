"""Copies an enum that no name leads to, with its aliases and the attributes of its members.

cloudpickle gives a copy only the names and values, and runs the constructors of its bases with
these. Here no constructor runs: each member is made empty, and gets what the original has.
Stored checkpoints name make_enum, fill_members and fill_enum.
"""

from __future__ import annotations

import enum
import pickle
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory import native

if TYPE_CHECKING:
    from snakepit._sessions.pickling.cloud import ClassCopy

_OF_EVERY_MEMBER: Final = {"_value_", "_name_", "__objclass__", "_sort_order_", "_inverted_"}
# What making the members leaves in the class.
_SCAFFOLD: Final = ("__init__", "__new_member__", "_new_member_", "_use_args_")
_NUMBERING: Final = "_generate_next_value_"

# A member's name, its value, and the arguments of its built-in base.
_Member = tuple[str, Any, tuple[Any, ...]]
# What a member has in its dict, and in the slots of a base.
_Details = tuple[dict[str, Any], dict[str, Any]]


def reduce(kind: Any, copy: ClassCopy) -> tuple[Any, ...]:
    """Gives what makes an enum and its arguments, and its state and what sets that.

    Raises:
        PicklingError: its members have data that can't be read.
    """
    named = kind.__members__
    members = [(name, member._value_, _arguments_of(member)) for name, member in named.items()]
    body = {"__module__": kind.__module__, "__qualname__": kind.__qualname__}
    keywords = {"boundary": kind._boundary_} if issubclass(kind, enum.Flag) else {}
    arguments = type(kind), kind.__name__, kind.__bases__, body, keywords, members

    attributes = {name: found for name, found in copy.attributes.items() if name not in named}
    if _NUMBERING in vars(kind):  # a later subclass may use it
        attributes[_NUMBERING] = vars(kind)[_NUMBERING]
    by_value = kind._value2member_map_.items()  # a __new__ may have added further values
    further = [(v, m._name_) for v, m in by_value if v is not m._value_ and m._name_ in named]
    return make_enum, arguments, (attributes, (copy.fill, copy.slots, further)), fill_enum


def details_of(kind: Any) -> dict[str, _Details]:
    """Gives what fill_members takes."""
    return {member._name_: _attributes_of(member) for member in kind.__members__.values()}


def make_enum(  # noqa: PLR0917  as a class statement
    metaclass: Any,
    name: str,
    bases: tuple[type, ...],
    body: dict[str, Any],
    keywords: dict[str, Any],
    members: list[_Member],
) -> type:
    """Makes an enum whose members have their values, and nothing else."""
    waiting = iter(members)

    def make_member(kind: type, _placeholder: object) -> object:
        _, value, arguments = next(waiting)
        member = native.base_of(kind).__new__(kind, *arguments)
        vars(member)["_value_"] = value
        return member

    space: Any = enum.EnumType.__prepare__(name, bases)
    space.update({**body, "__new__": make_member, "__init__": lambda *_: None})
    space.update({member[0]: "placeholder" for member in members})
    made: type = enum.EnumType.__new__(metaclass, name, bases, space, **keywords)
    for attribute in vars(made).keys() & _SCAFFOLD:
        type.__delattr__(made, attribute)
    return made


def fill_enum(kind: Any, state: tuple[dict[str, Any], Any]) -> None:
    """Sets the attributes of an enum, and the further values that lead to its members."""
    attributes, (fill, slots, further) = state
    fill(kind, (attributes, slots))
    kind._value2member_map_.update((value, kind.__members__[name]) for value, name in further)


def fill_members(kind: Any, details: dict[str, _Details]) -> None:
    """Sets the attributes of the members, which their ``__hash__`` may use."""
    for name, (in_dict, in_slots) in details.items():
        member = kind.__members__[name]
        vars(member).update(in_dict)
        for slot, value in in_slots.items():
            object.__setattr__(member, slot, value)


def _attributes_of(member: enum.Enum) -> _Details:
    state: Any = object.__getstate__(member)
    in_dict, in_slots = state if isinstance(state, tuple) else (state, {})
    own = {name: found for name, found in in_dict.items() if name not in _OF_EVERY_MEMBER}
    return own, in_slots


def _arguments_of(member: enum.Enum) -> Any:
    """Gives the arguments from which the built-in base makes a member's own data."""
    base = native.base_of(type(member))
    if base is object:
        return ()
    if hasattr(base, "__getnewargs__"):
        return base.__getnewargs__(member)
    if base is frozenset or base.__module__ in ("datetime", "decimal"):
        return base.__reduce__(member)[1]
    msg = (
        f"the enum {type(member).__qualname__} can't be copied, since its members are of type "
        f"{base.__name__}; define it at the top level of a module"
    )
    raise pickle.PicklingError(msg)
