"""Encodes what a caller sends to a tool."""

from __future__ import annotations

from typing import Any

from snakepit import _values, errors
from snakepit._values.convert import simpler
from snakepit._values.libraries import is_secret


def encode(value: object) -> bytes:
    """Encodes arguments or a chunk. A value without an encoding is an error, never a marker."""
    try:
        return _values.encode(value, strict=True, tables=True, dump_model=_dump, arguments=True)
    except errors.InvalidResultError as e:
        raise errors.InvalidArgumentsError(e.message, path=e.path) from None


def _dump(value: Any) -> Any:
    """Gives a secret's own value, since a caller passes it for the tool to use."""
    return value.get_secret_value() if is_secret(value) else simpler(value)
