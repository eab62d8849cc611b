"""What mappings and subclasses of containers hold, read through their own methods.

A subclass may keep its content outside the storage of its base, or in another order.
"""

from __future__ import annotations

import functools
import itertools
from typing import TYPE_CHECKING, Any

from snakepit._values.codes import MAX_LISTED
from snakepit._values.exact import Unencodable
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping


class Unfaithful(Unencodable):
    """The value becomes a marker at once, because a later conversion would change its content."""


def is_sparse(value: object) -> bool:
    """Reports whether a value is a sparse matrix of scipy. Those of the format DOK are dicts."""
    sparse = imported("scipy.sparse")
    return sparse is not None and bool(sparse.issparse(value))


def has_lists(value: object) -> bool:
    """Recognizes the multi-value dicts of Werkzeug and Django, whose items has one value a key."""
    kind: Any = type(value)
    return isinstance(value, dict) and bool(_method(kind, "getlist") and _method(kind, "lists"))


def items_of(value: Any, base: type[Any]) -> list[Any]:
    """Gives what a loop over a subclass of list, tuple, set or frozenset gives.

    Raises:
        Unfaithful: the loop fails, doesn't end, or misses items.
    """
    try:
        items = _listed(value, len(value))
        missed = not _overrides(value, base, "__iter__") and len(items) != len(value)
    except Unfaithful:
        raise
    except Exception as e:
        raise Unfaithful("its items can't be read") from e
    if missed:
        raise Unfaithful("its length isn't the number of its items")
    return items


def entries_of(value: Mapping[Any, Any]) -> dict[Any, Any]:
    """Gives the entries of a mapping, in the mapping's own order.

    Raises:
        Unfaithful: the entries can't be read, or don't fit into a dict.
    """
    try:
        pairs = _listed(_pairs(value), len(value))
        entries = dict(pairs)
        missed = not pairs and len(value) > 0
    except Unfaithful:
        raise
    except Exception as e:
        raise Unfaithful("its items can't be read") from e
    if missed:
        raise Unfaithful("its length isn't the number of its items")
    if len(entries) < len(pairs):
        raise Unfaithful("it has a key more than once")
    return entries


def _pairs(value: Any) -> Iterable[Any]:
    if not isinstance(value, dict):
        return _call(value, "items")
    if type(value).__name__ == "Morsel":  # its items are only a cookie's attributes
        raise Unfaithful("its value isn't among its items")
    if has_lists(value):
        return _call(value, "lists")
    if _overrides(value, dict, "items"):
        return _call(value, "items")
    if _overrides(value, dict, "keys"):
        return ((key, value[key]) for key in _call(value, "keys"))
    if _overrides(value, dict, "__iter__") or _overrides(value, dict, "__getitem__"):
        return ((key, value[key]) for key in value)
    return dict.items(value)


@functools.lru_cache(maxsize=1024)
def _method(kind: Any, name: str) -> Any:
    """Finds a method of a class, also behind a property or other data of the same name."""
    found = (vars(base).get(name) for base in kind.__mro__)
    return next(filter(callable, found), None)


def _call(value: Any, name: str) -> Iterable[Any]:
    """Calls a method of the value's class, which an attribute of the value may hide."""
    kind: Any = type(value)
    method = _method(kind, name)
    if hasattr(method, "__get__"):
        method = method.__get__(value, kind)
    found: Iterable[Any] = method()
    return found


def _overrides(value: Any, base: Any, name: str) -> bool:
    kind: Any = type(value)
    return _method(kind, name) is not _method(base, name)


def _listed(items: Iterable[Any], length: int) -> list[Any]:
    """Lists the items of a container that claims a length, and stops a loop without an end."""
    limit = max(length, MAX_LISTED)
    listed = list(itertools.islice(items, limit + 1))
    if len(listed) > limit:
        raise Unfaithful("it has more items than its length says")
    return listed
