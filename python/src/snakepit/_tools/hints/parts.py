"""Looks through a hint as it was written, to the part that a tool's function deals in."""

from __future__ import annotations

from collections.abc import AsyncIterable, Iterable, Mapping
from types import UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from snakepit._tools.hints.reader import unaliased


def bare(hint: Any) -> Any:
    """Gives a hint without its alias, its Annotated and its None."""
    hint = unaliased(hint)
    origin, parts = get_origin(hint), [p for p in get_args(hint) if p is not type(None)]
    if origin is Annotated or (origin in (Union, UnionType) and len(parts) == 1):
        return bare(parts[0])
    return hint


def has_items(hint: Any) -> bool:
    """Reports whether a hint is that of a list or another iterable, and names what it holds."""
    origin = get_origin(hint)
    if not isinstance(origin, type) or issubclass(origin, Mapping):
        return False
    if hasattr(origin, "__array__"):  # the arguments are a shape and a dtype
        return False
    return issubclass(origin, Iterable | AsyncIterable) and bool(get_args(hint))
