"""Pickles exceptions so that they come back as they were.

pickle calls an exception's class with its ``args``. If the class has an ``__init__`` with other
parameters, that fails when the checkpoint is loaded, or gives another message. So such an exception
is made without its ``__init__``, and gets all its fields.

Stored checkpoints name the functions make and fill, so both keep their names.
"""

from __future__ import annotations

from types import FunctionType, MemberDescriptorType, MethodDescriptorType
from typing import Any, Final

_IS_HEAP_TYPE: Final = 1 << 9
_ARGS: Final = vars(BaseException)["args"]
# It's the object that has lacked an attribute, which pickle leaves out too.
_SKIPPED: Final = vars(AttributeError)["obj"]

_State = tuple[tuple[Any, ...], dict[str, Any], dict[str, Any]]


def needs_reducer(kind: Any) -> bool:
    """Tells an exception's class that has an __init__ of its own, and no pickling of its own."""
    if not issubclass(kind, BaseException) or issubclass(kind, BaseExceptionGroup):
        return False
    own: Any = kind
    return (
        isinstance(own.__init__, FunctionType)
        and isinstance(own.__reduce__, MethodDescriptorType)
        and own.__reduce_ex__ is object.__reduce_ex__
        and getattr(own.__setstate__, "__module__", None) in (None, "dataclasses")
        and own.__new__ is _built_in_base(own).__new__
    )


def reduce(exception: BaseException) -> Any:
    """Reduces an exception for which needs_reducer holds."""
    fields = {}
    for name, member in _members(type(exception)).items():
        try:
            value = member.__get__(exception)
        except AttributeError:  # a slot without a value
            continue
        # A built-in field without a value reads as None, but shows in the message once it's set.
        if value is not None or member.__objclass__.__flags__ & _IS_HEAP_TYPE:
            fields[name] = value
    state: _State = _ARGS.__get__(exception), fields, vars(exception)
    return make, (type(exception),), state, None, None, fill


def make(kind: Any) -> Any:
    """Makes an empty exception."""
    return kind.__new__(kind)


def fill(exception: Any, state: _State) -> None:
    """Sets the fields of an exception, also of a frozen one, or of one whose class has changed."""
    arguments, fields, attributes = state
    if isinstance(exception, BaseException):  # a migration may have chosen another kind of class
        _ARGS.__set__(exception, arguments)
    members = _members(type(exception))
    for name, value in fields.items():
        if name in members:
            members[name].__set__(exception, value)
        else:
            vars(exception)[name] = value
    vars(exception).update(attributes)


def _members(kind: type) -> dict[str, Any]:
    """Gives the descriptors of the slots and of the built-in fields of a class."""
    return {
        name: member
        for base in reversed(kind.__mro__)
        for name, member in vars(base).items()
        if isinstance(member, MemberDescriptorType) and member is not _SKIPPED
    }


def _built_in_base(kind: Any) -> Any:
    while kind.__flags__ & _IS_HEAP_TYPE:
        kind = kind.__base__
    return kind
