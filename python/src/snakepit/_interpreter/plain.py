"""Tells the values that every caller's JSON can hold, and cuts texts."""

from __future__ import annotations

import math
import sys
from typing import Any, Final

_MAX_DEPTH: Final = 32
_INTEGERS: Final = range(-(1 << 63), 1 << 63)


class NotPlainError(Exception):
    """JSON can't hold the value."""


class TooLargeError(NotPlainError):
    """The value has too many parts."""


def plain(value: object, max_parts: int) -> Any:
    """Gives a value as numbers, texts, lists and dicts. Tuples and numpy's arrays become lists.

    Raises:
        NotPlainError: it has something else, or more than max_parts parts.
    """
    return _Walk(max_parts).convert(value, _MAX_DEPTH)


class _Walk:
    def __init__(self, max_parts: int) -> None:
        self._left = max_parts
        numpy = sys.modules.get("numpy")
        self._of_numpy = (getattr(numpy, "ndarray", ()), getattr(numpy, "generic", ()))

    def convert(self, value: Any, depth: int) -> Any:
        self._left -= 1
        if self._left < 0:
            raise TooLargeError
        if depth == 0:
            raise NotPlainError
        if isinstance(value, self._of_numpy):
            return self.convert(self._from_numpy(value), depth - 1)
        if isinstance(value, list | tuple):
            return [self.convert(item, depth - 1) for item in value]
        if isinstance(value, dict) and all(type(key) is str for key in value):
            return {key: self.convert(item, depth - 1) for key, item in value.items()}
        if not _is_scalar(value):
            raise NotPlainError
        return value

    def _from_numpy(self, value: Any) -> Any:
        if value.dtype.kind not in "biufUO":  # tolist makes bare integers of some times
            raise NotPlainError
        if value.size > self._left:
            raise TooLargeError
        return value.tolist()


def _is_scalar(value: Any) -> bool:
    if type(value) is int:
        return value in _INTEGERS
    if type(value) is float:
        return math.isfinite(value)
    return value is None or type(value) in (bool, str)


def cut(text: str, size: int) -> str:
    """Keeps both ends of a text of more than size characters, and escapes lone surrogates."""
    if len(text) > size:
        half = size // 2
        text = f"{text[:half]}\n[… {len(text) - 2 * half} characters left out …]\n{text[-half:]}"
    return text.encode(errors="backslashreplace").decode()
