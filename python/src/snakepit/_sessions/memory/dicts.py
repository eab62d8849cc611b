"""Keeps the attributes of a subclass of defaultdict or Counter.

Their own pickle leaves the attributes out, and calls the subclass with its base's arguments. The
sheets of openpyxl have such dicts. Stored checkpoints name fill_dict.
"""

from __future__ import annotations

import copyreg
from collections import Counter, OrderedDict, defaultdict
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable


def reducer_of(kind: Any) -> Callable[[Any], Any] | None:
    """Chooses how the objects of a class are pickled. Gives None where their own way is right."""
    bases: tuple[Any, ...] = defaultdict, Counter
    is_inherited = kind not in bases and any(kind.__reduce__ is base.__reduce__ for base in bases)
    return _reduce if is_inherited and kind.__reduce_ex__ is object.__reduce_ex__ else None


def _reduce(mapping: Any) -> Any:
    factory = mapping.default_factory if isinstance(mapping, defaultdict) else None
    state = list(_base_of(mapping).items(mapping)), factory, mapping.__getstate__()
    return vars(copyreg)["__newobj__"], (type(mapping),), state, None, None, fill_dict


def fill_dict(mapping: Any, parts: tuple[list[tuple[Any, Any]], Any, Any]) -> None:
    """Sets the items and the attributes. No ``__setitem__`` changes the items once more."""
    items, factory, state = parts
    _set_items(mapping, items)
    if isinstance(mapping, defaultdict):
        mapping.default_factory = factory
    if state is not None and hasattr(mapping, "__setstate__"):
        mapping.__setstate__(state)
        return
    in_dict, in_slots = state if isinstance(state, tuple) else (state, None)
    for name, value in ((in_dict or {}) | (in_slots or {})).items():
        object.__setattr__(mapping, name, value)


def rehash(mapping: Any) -> None:
    """Sets the items of a dict that was just unpickled again, under their keys' present hashes."""
    # An OrderedDict can't walk keys that it doesn't find. Its dict has the order of the pickle.
    items = list(dict.items(mapping))
    _base_of(mapping).clear(mapping)
    _set_items(mapping, items)


def _set_items(mapping: Any, items: list[tuple[Any, Any]]) -> None:
    set_item = _base_of(mapping).__setitem__
    for key, value in items:
        set_item(mapping, key, value)


def _base_of(mapping: object) -> Any:
    """Gives the class that holds the items. An OrderedDict has a list of them beside its dict."""
    return OrderedDict if isinstance(mapping, OrderedDict) else dict
