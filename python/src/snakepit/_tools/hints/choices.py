"""Enums and literals: one of several values."""

from __future__ import annotations

import contextlib
import enum
from typing import Any, Final

import msgspec
from typing_extensions import override

from snakepit._tools.hints.node import (
    Definitions,
    Leaf,
    Misfit,
    Schema,
    Spent,
    got,
    json_form,
    short,
)
from snakepit._tools.hints.scalars import KINDS, Scalar


class Choice(Leaf):
    """An enum or a Literal: one of several values."""

    def __init__(self, hint: Any, options: list[tuple[Any, Any]]) -> None:
        """Indexes the options by their JSON form.

        Args:
            hint: the enum's class or the Literal.
            options: what travels, and what the tool gets for it.

        Raises:
            InvalidResultError: a value can't travel.
        """
        self.hint = hint
        self.options = options
        self.values = [json_form(sent) for sent, _ in options]
        self._options = {
            _known_by(v): made for v, (_, made) in zip(self.values, options, strict=True)
        }
        self.name = " | ".join(dict.fromkeys(_TYPE_NAMES.get(type(s), "any") for s, _ in options))

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if isinstance(self.hint, type) and isinstance(value, self.hint):
            return value
        with contextlib.suppress(Exception):  # what can't be encoded is none of the options
            return self._options[_known_by(json_form(value))]
        if {"any", _TYPE_NAMES.get(type(value))}.isdisjoint(self.name.split(" | ")):
            raise got(self.name, value)
        if isinstance(self.hint, enum.EnumType) and type(value) is not bool:
            with contextlib.suppress(ValueError):  # its _missing_ may know the value
                return self.hint(value)
        msg = f"Invalid enum value {short(value)}"
        raise Misfit(msg)

    @override
    def holds(self, value: object) -> bool:
        return isinstance(self.hint, type) and isinstance(value, self.hint)

    @override
    def schema(self, defs: Definitions) -> Schema:
        return {"enum": list(self.values)}


_TYPE_NAMES: Final = {int: "int", str: "str", type(None): "null", bool: "bool", float: "float"}


def _known_by(value: Any) -> bytes:
    """Gives a text for a JSON value, the same for 1 and 1.0."""
    if type(value) is float and value.is_integer():
        value = int(value)
    return msgspec.json.encode(value, order="deterministic")


class Flags(Leaf):
    """An ``enum.Flag``: any sum of its values."""

    name = "int"

    def __init__(self, hint: Any) -> None:
        self.hint = hint

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if isinstance(value, self.hint):
            return value
        number = Scalar(int, KINDS[int]).convert(value, spent)
        try:
            return self.hint(number)
        except ValueError:
            msg = f"Invalid enum value {number}"
            raise Misfit(msg) from None

    @override
    def schema(self, defs: Definitions) -> Schema:
        return {"type": "integer"}
