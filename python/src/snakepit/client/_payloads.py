"""Encodes a caller's values, and decodes a tool's."""

from __future__ import annotations

from typing import Any

from snakepit import _values, errors
from snakepit._api.file import File
from snakepit._tools import check
from snakepit._tools.hints import HintError, Reader
from snakepit._values.arguments import encode
from snakepit._values.collector import uncollected

__all__ = ["Decoder", "encode"]


class Decoder:
    """Decodes results and chunks."""

    def __init__(self, hint: Any) -> None:
        """Takes the option ``returns``; with None, values keep the types in which they travel."""
        try:
            self._checker = None if hint is None else check.Checker(Reader().read(hint))
        except HintError as e:
            raise TypeError(str(e)) from None

    def decode(self, payload: bytes) -> Any:
        return uncollected(self._decoded, payload)

    def _decoded(self, payload: bytes) -> Any:
        try:
            value = _values.decode(payload) if payload else None
            if self._checker is not None:
                return check.check(value, self._checker, "$", payload)
        except errors.InvalidArgumentsError as e:
            text = f"the result doesn't fit the option returns: {e.message}"
            raise errors.InvalidResultError(
                text, path=e.path, faults=e.faults, may_have_run=True
            ) from None
        except _values.DecodeError as e:
            raise errors.InvalidResultError(str(e), may_have_run=True) from e
        return _with_files(value) if b"\xa5$file" in payload else value


def _with_files(value: Any) -> Any:
    """Makes a File of each map that stands for one."""
    match value:
        case {"$file": str(name), "content": bytes(content)} if len(value) == 2:
            return File(name, content)
        case dict():
            return {key: _with_files(item) for key, item in value.items()}
        case list() | tuple():
            return type(value)(map(_with_files, value))
    return value
