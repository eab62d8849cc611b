"""Literals and discriminators, which say for which option of a union a row is meant."""

from __future__ import annotations

import contextlib
import enum
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, get_args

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


def _without_enum(value: Any) -> Any:
    return value.value if isinstance(value, enum.Enum) else value
