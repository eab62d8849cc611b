"""Keeps the items and the attributes of a subclass of dict.

The pickle of a defaultdict or a Counter leaves the attributes out, and calls the subclass with its
base's arguments. That of any dict goes through the subclass's ``items`` and ``__setitem__``, before
it has its attributes. The sheets of openpyxl have such dicts. Stored checkpoints name the fill
functions.
"""

from __future__ import annotations

import copyreg
from collections import Counter, OrderedDict, defaultdict
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable

HOOKS: Final = (
    "__reduce__",
    "__getstate__",
    "__setstate__",
    "__getnewargs__",
    "__getnewargs_ex__",
)
"""A class that has one of these pickles itself in its own way."""
_OF_ITEMS: Final = ("items", "__setitem__")


def has_own_hook(kind: type, name: str) -> bool:
    """Tells whether a class has one of HOOKS, other than that of object or of dataclasses."""
    hook = getattr(kind, name, None)
    is_standard = getattr(hook, "__module__", None) == "dataclasses"
    return hook is not getattr(object, name, None) and not is_standard


def reducer_of(kind: Any) -> Callable[[Any], Any] | None:
    """Chooses how the objects of a class are pickled. Gives None where their own way is right."""
    bases: tuple[Any, ...] = defaultdict, Counter
    is_inherited = kind not in bases and any(kind.__reduce__ is base.__reduce__ for base in bases)
    if not issubclass(kind, dict) or kind.__reduce_ex__ is not object.__reduce_ex__:
        return None
    if is_inherited:
        return _reduce
    base = OrderedDict if issubclass(kind, OrderedDict) else dict
    if kind is base or any(getattr(kind, n, None) is not getattr(base, n, None) for n in HOOKS):
        return None
    # A class that has both may undo in one what it does in the other.
    is_one_sided = sum(isinstance(getattr(kind, n), FunctionType) for n in _OF_ITEMS) == 1
    # pickle would ask a __getattr__ for __setstate__, and take its answer.
    return _reduce if is_one_sided or hasattr(kind, "__getattr__") else _reduce_plain


def _reduce_plain(mapping: Any) -> Any:
    return _reduce(mapping) if _is_own_namespace(mapping) else mapping.__reduce_ex__(5)


def _is_own_namespace(mapping: Any) -> bool:
    """Tells a dict whose items are its attributes, after ``self.__dict__ = self``."""
    return bool(type(mapping).__dictoffset__) and vars(mapping) is mapping


def _reduce(mapping: Any) -> Any:
    make = vars(copyreg)["__newobj__"], (type(mapping),)
    if _is_own_namespace(mapping) and not isinstance(mapping, defaultdict):
        return *make, (list(_base_of(mapping).items(mapping)),), None, None, fill_namespace
    factory = mapping.default_factory if isinstance(mapping, defaultdict) else None
    state = list(_base_of(mapping).items(mapping)), factory, mapping.__getstate__()
    return *make, state, None, None, fill_dict


def fill_namespace(mapping: Any, parts: tuple[list[tuple[Any, Any]]]) -> None:
    """Sets the items of a dict, and makes them its attributes."""
    _set_items(mapping, *parts)
    if vars(mapping) is not mapping:  # a property may give it
        object.__setattr__(mapping, "__dict__", mapping)


def fill_dict(mapping: Any, parts: tuple[list[tuple[Any, Any]], Any, Any]) -> None:
    """Sets the items and the attributes. No ``__setitem__`` changes the items once more."""
    items, factory, state = parts
    _set_items(mapping, items)
    if isinstance(mapping, defaultdict):
        mapping.default_factory = factory
    if state is not None and hasattr(type(mapping), "__setstate__"):
        mapping.__setstate__(state)
        return
    in_dict, in_slots = state if isinstance(state, tuple) else (state, None)
    if in_dict:
        vars(mapping).update(in_dict)
    for name, value in (in_slots or {}).items():
        object.__setattr__(mapping, name, value)


def rehash(mapping: Any) -> None:
    """Sets the items of a dict that was just unpickled again, under their keys' present hashes."""
    # An OrderedDict can't walk keys that it doesn't find. Its dict has the order of the pickle.
    items = [(fresh_key(key), value) for key, value in dict.items(mapping)]
    _base_of(mapping).clear(mapping)
    _set_items(mapping, items)


def fresh_key(key: Any) -> Any:
    """Copies a tuple, since from Python 3.14 on a tuple remembers its first hash."""
    return tuple(map(fresh_key, key)) if type(key) is tuple else key


def _set_items(mapping: Any, items: list[tuple[Any, Any]]) -> None:
    set_item = _base_of(mapping).__setitem__
    for key, value in items:
        set_item(mapping, key, value)


def _base_of(mapping: object) -> Any:
    """Gives the class that holds the items. An OrderedDict has a list of them beside its dict."""
    return OrderedDict if isinstance(mapping, OrderedDict) else dict
