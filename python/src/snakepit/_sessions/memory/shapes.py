"""Deals with changes of a class after which pickle would give its objects the wrong values.

pickle hands an object's state to whatever class has the name now. A dataclass that has become a
pydantic model then comes back empty, a renamed field with its default, and a new field not at all.
So a checkpoint ends with the shapes of its objects' classes. Stored checkpoints name check.
"""

from __future__ import annotations

import pickle
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions import restored
from snakepit._sessions.memory import dicts, fields, native

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

_PLAIN: Final = "a class with attributes"
_BY_POSITION: Final = "a frozen dataclass with slots"
_PYDANTIC: Final = "a pydantic model"
_OLD_PYDANTIC: Final = "a model of pydantic 1"
_EXCEPTION: Final = "an exception"
_SLOTS: Final = "a class with slots"
_ATTRS: Final = "a class of attrs with slots"
# The new styles that can take the state of an old one. This package fills the last two by name.
_FITS: Final = {
    _PLAIN: (_SLOTS, _ATTRS),
    _SLOTS: (_PLAIN,),
    _ATTRS: (_PLAIN, _SLOTS),
    _BY_POSITION: (_PLAIN, _SLOTS),
    _EXCEPTION: (_PLAIN,),
}
PLAIN_TYPES: Final = frozenset({type(None), bool, int, float, str, bytes})
"""Values of these types can always be pickled, and no code of an adapter hashes them."""

# The packages whose __setstate__ gives a class its style. Any other hook is the class's own.
_HOOKS: Final = {"dataclasses": _BY_POSITION, "pydantic": _PYDANTIC, "attr": _ATTRS}

# A class, how it takes its state, the names of its fields, and those of its slots.
Shape = tuple[Any, str, list[str], *tuple[str, ...]]


class Checked:
    """Is unpickled as its value, once the value's objects fit their classes."""

    def __init__(self, value: object, kinds: Iterable[type]) -> None:
        """Takes a collection that has these classes once the value is pickled."""
        self._arguments = value, _Shapes(kinds)

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        return check, self._arguments


class _Shapes:
    def __init__(self, kinds: Iterable[type]) -> None:
        self._kinds = kinds

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        kinds = [kind for kind in self._kinds if _is_made_from_state(kind)]
        return list, ([_shape_of(kind) for kind in kinds],)


def _shape_of(kind: type) -> Shape:
    # Own hooks may store other names. If new code drops them, the state must have each field.
    known = [] if _has_own_hook(kind) else list(fields.of(kind))
    return kind, _style_of(kind), known, *fields.slots_of(kind)


def check(
    value: object,
    shapes: list[Shape],
    objects: Callable[[], Iterable[object]] = tuple,
    chosen: Collection[object] = (),
) -> object:
    """Gives the value, after its objects have got the defaults of new fields.

    Args:
        value: what was pickled.
        shapes: those of the old classes.
        objects: lists all that the unpickler has made.
        chosen: the classes that a migration has named, and whose fields it sees to.

    Raises:
        UnpicklingError: objects would have wrong values.
    """
    changed: dict[type, list[fields.Change]] = {}  # a migration may make one class of several
    for kind, old_style, old_fields, *old_slots in shapes:
        if not isinstance(kind, type) or issubclass(kind, SimpleNamespace):
            continue
        if _has_own_hook(kind) or not fields.of(kind):
            restored.note(kind)
        if _has_own_hook(kind):
            continue
        _check_style(kind, old_style, _style_of(kind))
        is_chosen = fields.origin_of(kind) in chosen
        change = fields.Change(kind, old_fields, old_slots, is_chosen=is_chosen)
        if change.gained or change.new_slots:
            changed.setdefault(kind, []).append(change)
    for found in objects() if changed else ():
        for change in changed.get(type(found), ()):
            change.apply(found)
    if any(map(_is_hashed_by_value, changed)):
        for found in objects():
            _rehash(found)
    return value


def _is_hashed_by_value(kind: Any) -> bool:
    return kind.__hash__ not in (None, object.__hash__)


def _rehash(found: Any) -> None:
    """Mends a dict or a set whose keys have got new fields, and with them other hashes."""
    if issubclass(type(found), dict):
        # A look-up proves nothing here, since a dict may find a key by its identity alone.
        if any(type(key) not in PLAIN_TYPES for key in dict.keys(found)):
            dicts.rehash(found)
    elif issubclass(type(found), set | frozenset):
        members = list(map(dicts.fresh_key, found))
        if all(key in found for key in members):
            return
        if isinstance(found, frozenset):
            raise pickle.UnpicklingError("a frozenset has objects whose class has gained a field")
        set.clear(found)
        set.update(found, members)


def _check_style(kind: type, old: str, new: str) -> None:
    if old == new or new in _FITS.get(old, ()):
        return
    msg = (
        f"{kind.__qualname__} was {old}, and is {new} now; "
        "load its objects as types.SimpleNamespace, and make new ones of these"
    )
    raise pickle.UnpicklingError(msg)


def _is_made_from_state(kind: Any) -> bool:
    """Tells a class that the pickle names anyway, and whose objects no constructor makes."""
    if native.is_static(kind) or issubclass(kind, tuple):
        return False
    base = native.base_of(kind) if issubclass(kind, BaseException) else object
    return kind.__reduce__ is base.__reduce__ and kind.__reduce_ex__ is object.__reduce_ex__


def _has_own_hook(kind: type) -> bool:
    hook = getattr(kind, "__setstate__", None)
    is_built_in = issubclass(kind, BaseException) and _package_of(hook) in ("", "builtins")
    return hook is not None and not is_built_in and _package_of(hook) not in _HOOKS


def _style_of(kind: type) -> str:
    """Leaves the class's own hooks aside, since new code may drop them."""
    if issubclass(kind, BaseException):
        return _EXCEPTION
    if fields.is_old_model(kind):
        return _OLD_PYDANTIC
    for owner in kind.__mro__:
        package = _package_of(vars(owner).get("__setstate__"))
        if package in _HOOKS:
            return _HOOKS[package]
    base = native.base_of(kind)
    if base is not object:
        return f"a subclass of {base.__name__}"
    return _SLOTS if fields.slots_of(kind) else _PLAIN


def _package_of(hook: object) -> str:
    return str(getattr(hook, "__module__", "")).partition(".")[0]
