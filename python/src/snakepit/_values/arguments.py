"""Encodes what a caller sends to a tool."""

from __future__ import annotations

from typing import Any

from snakepit import errors
from snakepit._values.convert import simpler
from snakepit._values.libraries import is_secret
from snakepit._values.write import ArgumentWriter, with_its_type


def encode(value: object) -> bytes:
    """Encodes arguments or a chunk. A value without an encoding is an error, never a marker."""
    if type(value) is dict:  # each argument counts as a whole value
        value = {name: with_its_type(item) for name, item in value.items()}
    try:
        return ArgumentWriter(strict=True, tables=True, dump_model=_dump).encode(value)
    except errors.InvalidResultError as e:
        raise errors.InvalidArgumentsError(e.message, path=e.path) from None


def _dump(value: Any) -> Any:
    """Gives a secret's own value, since a caller passes it for the tool to use."""
    return value.get_secret_value() if is_secret(value) else simpler(value)
