"""Decides by their options which calls may share a batch."""

from __future__ import annotations

import contextlib
import hashlib
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit import errors
from snakepit._calls.cachekey import is_same, split_arguments
from snakepit._values.codec import JSON

if TYPE_CHECKING:
    from collections.abc import Mapping

    from snakepit._calls.request import Request
    from snakepit._tools.toolbox import Tool

_MAX_DEFAULT: Final = 1024  # a longer argument isn't decoded to compare it with the default


def group_of(request: Request, tool: Tool) -> tuple[str, bytes]:
    """Gives the tool's name, and a digest of the options as they arrived.

    The thread that reads the lane calls it, so it runs no code of the adapter.
    """
    if not tool.options:
        return tool.name, b""
    try:
        encoded = msgspec.msgpack.encode((request.codec is JSON, _options_in(request, tool)))
    except (msgspec.DecodeError, ValueError, TypeError, RecursionError):
        encoded = bytes(request.payload)  # the check of the arguments says what is wrong
    return tool.name, hashlib.sha256(encoded).digest()


def _options_in(request: Request, tool: Tool) -> list[tuple[str, bytes]]:
    """Lists the encoded options that differ from their defaults."""
    signature = tool.signature
    decode = msgspec.json.decode if request.codec is JSON else msgspec.msgpack.decode
    found = []
    for name, raw in split_arguments(request, request.payload).items():
        key = signature.synonyms.get(name, name)
        if signature.renamed.get(key, key) not in tool.options:
            continue
        may_be_default = key in signature.defaults and len(raw) <= _MAX_DEFAULT
        if not (may_be_default and is_same(decode(raw), signature.defaults[key])):
            found.append((key, bytes(raw)))
    return sorted(found)


def check_shared(tool: Tool, own: Mapping[str, Any], shared: Mapping[str, Any]) -> None:
    """Makes sure that a call doesn't run with a value that was made for another caller.

    Raises:
        InvalidArgumentsError: a validator or a factory has made an option differ within a group.
    """
    for name in tool.options:
        if not _are_equal(own[name], shared[name]):
            text = (
                f"the calls of a batch share {name!r}, but its validator or factory has made "
                "values for them that aren't equal"
            )
            raise errors.InvalidArgumentsError(
                text,
                path=f"$.{name}",
                hint="write the parameter's hint as list[…], so that each call has its own value",
            )


def _are_equal(one: object, other: object) -> bool:
    with contextlib.suppress(Exception):  # the values' own methods may raise
        if one is other or one == other:
            return True
    import pickle  # noqa: PLC0415  only for NaN, arrays and classes without __eq__

    with contextlib.suppress(Exception):  # as above
        return pickle.dumps(one) == pickle.dumps(other)
    return False
