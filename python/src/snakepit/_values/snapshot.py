"""Copies the lists and dicts of a value that another thread may change.

ormsgpack reads a container without a lock, and our hook lets other threads run. If one of them
shortened the container meanwhile, the worker would crash. So the hook runs only inside copies.
"""

from __future__ import annotations

import enum
from typing import Any, Final

from snakepit._values.codes import MAX_DEPTH
from snakepit._values.exact import TOO_DEEP, Unencodable

_CONTAINERS: Final = frozenset({dict, list, tuple})
_has_no_container: Final = _CONTAINERS.isdisjoint


class Origin(enum.Enum):
    """What is known of a value that is to be encoded."""

    SHARED = enum.auto()
    """Others may hold its containers."""
    COPY = enum.auto()
    """Its containers were made for this encoding."""
    COPY_WITH_PLAIN_KEYS = enum.auto()
    """Besides, each key in it is one of msgpack's own scalars."""


def snapshot(value: Any, depth: int = 0) -> Any:
    """Copies the containers of a value. Each single copy is made without a switch of threads.

    Raises:
        Unencodable: the value is too deep, or contains itself.
    """
    kind = type(value)
    if kind not in _CONTAINERS:
        return value
    if depth >= MAX_DEPTH:
        raise Unencodable(TOO_DEEP)
    if kind is dict:
        entries = value.copy()
        for key, item in entries.items():
            if type(item) in _CONTAINERS:
                entries[key] = snapshot(item, depth + 1)
        return entries
    made = value if kind is tuple else value.copy()
    if _has_no_container(map(type, made)):
        return made
    items = [snapshot(item, depth + 1) for item in made]
    return items if kind is list else tuple(items)
