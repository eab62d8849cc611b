"""Literals and discriminators, which say for which option of a union a row is meant."""

from __future__ import annotations

import contextlib
import enum
import functools
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Literal, get_args, get_origin

from snakepit._tools.results.rowkeys import hints_by_key
from snakepit._tools.results.traits import MAX_CLASSES

if TYPE_CHECKING:
    from snakepit._tools.hints import Node
    from snakepit._tools.hints.unions import OneOf


def allow(literals: Mapping[str, list[Any]], value: Any) -> bool:
    """Reports whether none of the Literals, by their keys, speaks against a value."""
    for key, allowed in literals.items():
        part = _without_enum(part_of(value, key))
        if type(part) in (str, int) and part not in map(_without_enum, allowed):
            return False
    return True


def rule_out(kind: Any, others: list[Any], value: Any) -> bool:
    """Reports whether a value's tag isn't a class's own, and is that of another class."""
    wrong = [key for key, own in _literals_of(kind).items() if not allow({key: own}, value)]
    tables = map(_literals_of, others)
    return any(key in t and allow({key: t[key]}, value) for t in tables for key in wrong)


def by_function(hint: Any, union: OneOf, value: Any) -> Node | None:
    """Finds the option whose Tag the Discriminator in an Annotated hint gives for a value."""
    for part in get_args(hint)[1:]:
        found = getattr(part, "discriminator", None)
        function = getattr(found, "discriminator", found)  # a Field holds the Discriminator
        if not callable(function):
            continue
        with contextlib.suppress(Exception):  # the author's function raises anything
            tag = function(value)
            for written, option in zip(get_args(union.hint), union.options, strict=True):
                if any(getattr(m, "tag", m) == tag for m in get_args(written)[1:]):
                    return option
    return None


def part_of(value: Any, key: str) -> Any:
    """Gives a value's item or attribute; None if it has none."""
    return value.get(key) if isinstance(value, Mapping) else getattr(value, key, None)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _literals_of(kind: Any) -> dict[str, list[Any]]:
    hints = hints_by_key(kind)
    return {key: list(get_args(h)) for key, h in hints.items() if get_origin(h) is Literal}


def _without_enum(value: Any) -> Any:
    return value.value if isinstance(value, enum.Enum) else value
