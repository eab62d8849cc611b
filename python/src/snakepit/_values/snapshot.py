"""Copies the lists and dicts of a value that another thread may change.

ormsgpack reads a container without a lock, and our hook lets other threads run. If one of them
shortened the container meanwhile, the worker would crash. So the hook runs only inside copies.
"""

from __future__ import annotations

import enum
from typing import Any, Final

from snakepit._values.codes import MAX_DEPTH
from snakepit._values.exact import TOO_DEEP, Unencodable

_has_no_container: Final = frozenset({dict, list, tuple}).isdisjoint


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
    if kind is not dict and kind is not list and kind is not tuple:
        return value
    if depth >= MAX_DEPTH:
        raise Unencodable(TOO_DEEP)
    made = value if kind is tuple else value.copy()
    if _has_no_container(map(type, made.values() if kind is dict else made)):
        return made
    if kind is dict:
        return {key: snapshot(item, depth + 1) for key, item in made.items()}
    items = [snapshot(item, depth + 1) for item in made]
    return items if kind is list else tuple(items)
