"""Pickles exceptions so that they come back as they were.

pickle calls an exception's class with its ``args``. If the class has other parameters, that fails
when the checkpoint is loaded, or gives another message. pickle also skips ``__getstate__`` and most
built-in fields. So an exception is made without its ``__new__`` and ``__init__``, and then filled.

Stored checkpoints name the functions whose names begin with make and fill, so these keep their
names and parameters.
"""

from __future__ import annotations

import contextlib
from types import MemberDescriptorType, WrapperDescriptorType
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory import native

if TYPE_CHECKING:
    from collections.abc import Callable

_ARGS: Final = vars(BaseException)["args"]
_WRITTEN: Final = vars(OSError)["characters_written"]
_MESSAGE: Final = vars(BaseExceptionGroup)["message"]
_EXCEPTIONS: Final = vars(BaseExceptionGroup)["exceptions"]
# obj is the object that has lacked an attribute, which pickle leaves out too.
_SKIPPED: Final = (vars(AttributeError)["obj"], _MESSAGE, _EXCEPTIONS)
# The methods for pickling of these standard modules only do a part of what fill does.
_REPLACED: Final = ("asyncio.exceptions", "dataclasses", "json.decoder")

# The arguments, the slots and built-in fields, and the attributes.
_State = tuple[tuple[Any, ...], dict[str, Any], dict[str, Any]]


def reducer_of(kind: type[BaseException]) -> Callable[[Any], Any]:
    """Chooses how the exceptions of a class are pickled."""
    if _is_own(kind, "__reduce__") or _is_own(kind, "__reduce_ex__") or _is_opaque(kind):
        return _reduce_by_class
    if _is_own(kind, "__getstate__") or _is_own(kind, "__setstate__"):
        return _reduce_with_own_state
    return _reduce


def make(kind: Any) -> Any:
    """Makes an empty exception."""
    if not issubclass(kind, BaseException):  # a migration has chosen another kind of class
        return kind.__new__(kind)
    return native.base_of(kind).__new__(kind)


def make_group(kind: Any, message: str, exceptions: tuple[BaseException, ...]) -> Any:
    """Makes an exception group with the two fields that can't be set later."""
    return native.base_of(kind).__new__(kind, message, exceptions)


def fill(exception: Any, state: _State) -> None:
    """Sets the fields of an exception, also of a frozen one, or of one whose class has changed."""
    arguments, fields, attributes = state
    if isinstance(exception, BaseException):  # a migration may have chosen another kind of class
        _ARGS.__set__(exception, arguments)
    else:
        vars(exception)["args"] = arguments
    _set_fields(exception, fields)
    vars(exception).update(attributes)


def fill_with_own_state(exception: Any, states: tuple[_State, Any]) -> None:
    """Sets the fields of an exception, and then the state that its class has chosen."""
    state, own = states
    fill(exception, state)
    _set_state(exception, own)


def fill_with_notes(made: Any, parts: tuple[Any, Any, list[str]]) -> None:
    """Does what pickle does with the state of a ``__reduce__``, and adds the notes."""
    state, set_state, notes = parts
    if state is not None:
        (set_state or _set_state)(made, state)
    if isinstance(made, BaseException):
        vars(made)["__notes__"] = notes


def _reduce(exception: BaseException) -> Any:
    state: _State = _ARGS.__get__(exception), _fields(exception), vars(exception)
    return *_maker(exception), state, None, None, fill


def _reduce_with_own_state(exception: BaseException) -> Any:
    fields = _fields(exception)
    if _module_with(type(exception), "__getstate__") == "builtins":
        own: object = vars(exception) or None
    else:  # the method decides on the slots too
        own = exception.__getstate__()
        members = _members(type(exception))
        fields = {name: value for name, value in fields.items() if not _is_slot(members[name])}
    notes = {name: value for name, value in vars(exception).items() if name == "__notes__"}
    state: _State = _ARGS.__get__(exception), fields, notes
    return *_maker(exception), (state, own), None, None, fill_with_own_state


def _reduce_by_class(exception: BaseException) -> Any:
    """Adds the notes to what the class pickles, since other code than the class writes them."""
    reduced = exception.__reduce_ex__(5)
    notes = vars(exception).get("__notes__")
    if notes is None or not isinstance(reduced, tuple):
        return reduced
    function, arguments, state, items, pairs, set_state = reduced + (None,) * (6 - len(reduced))
    return function, arguments, (state, set_state, notes), items, pairs, fill_with_notes


def _maker(exception: BaseException) -> tuple[Callable[..., Any], tuple[Any, ...]]:
    kind = type(exception)
    if issubclass(kind, BaseExceptionGroup):
        return make_group, (kind, _MESSAGE.__get__(exception), _EXCEPTIONS.__get__(exception))
    return make, (kind,)


def _fields(exception: BaseException) -> dict[str, Any]:
    fields = {}
    for name, member in _members(type(exception)).items():
        with contextlib.suppress(AttributeError):  # it has no value
            value = member.__get__(exception)
            # An unset built-in field reads as None, but shows in the message once it is set.
            if value is not None or _is_slot(member):
                fields[name] = value
    arguments = _ARGS.__get__(exception)
    if isinstance(exception, OSError) and arguments[1:]:  # as in OSError(None, "text")
        named = zip(("errno", "strerror"), arguments, strict=False)
        fields = {name: None for name, argument in named if argument is None} | fields
    return fields


def _set_fields(exception: Any, fields: dict[str, Any]) -> None:
    members = _members(type(exception))
    for name, value in fields.items():
        if name in members:
            members[name].__set__(exception, value)
        else:
            vars(exception)[name] = value


def _set_state(made: Any, state: Any) -> None:
    """Sets a state as pickle does for a plain object."""
    if state is None:
        return
    if _module_with(type(made), "__setstate__") != "builtins":
        made.__setstate__(state)
        return
    attributes, slots = state if isinstance(state, tuple) else (state, None)
    _set_fields(made, {**(attributes or {}), **(slots or {})})


def _members(kind: type) -> dict[str, Any]:
    """Gives the descriptors of the slots and of the built-in fields of a class."""
    return {
        name: member
        for base in reversed(kind.__mro__)
        for name, member in vars(base).items()
        if member is _WRITTEN or (type(member) is MemberDescriptorType and member not in _SKIPPED)
    }


def _is_slot(member: Any) -> bool:
    return not native.is_static(member.__objclass__)


def _is_own(kind: type, method: str) -> bool:
    """Tells a method by which a class pickles itself in its own way."""
    written_in = getattr(getattr(kind, method, None), "__module__", None)
    return _module_with(kind, method) != "builtins" and written_in not in _REPLACED


def _module_with(kind: type, method: str) -> str:
    """Names the module of the class that a method is inherited from; builtins if there is none."""
    owner = next((base for base in kind.__mro__ if method in vars(base)), object)
    return str(owner.__module__)


def _is_opaque(kind: Any) -> bool:
    """Tells a class of an extension module whose constructor may set fields that Python can't."""
    if native.base_of(kind).__module__ != "builtins":
        return True
    is_native = isinstance(kind.__init__, WrapperDescriptorType)
    return is_native and _module_with(kind, "__init__") != "builtins"
