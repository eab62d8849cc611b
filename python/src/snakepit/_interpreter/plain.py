"""Tells the values that every caller's JSON can hold, and cuts texts."""

from __future__ import annotations

import datetime as dt
import math
import sys
from typing import Any, Final

_MAX_DEPTH: Final = 32
_INTEGERS: Final = range(-(1 << 63), 1 << 63)


class NotPlainError(Exception):
    """JSON can't hold the value. An argument names the part that is to blame."""


class TooLargeError(NotPlainError):
    """The value has too many parts."""


def plain(value: object, max_parts: int) -> Any:
    """Gives a value as numbers, texts, lists and dicts. Tuples and numpy's arrays become lists.

    Missing values (NaN, NaT, NA) become None, and dates and times their ISO 8601 text.

    Raises:
        NotPlainError: it has something else, or more than max_parts parts.
    """
    return _Walk(max_parts).convert(value, _MAX_DEPTH)


class _Walk:
    def __init__(self, max_parts: int) -> None:
        self._left = max_parts
        numpy = sys.modules.get("numpy")
        self._of_numpy = (getattr(numpy, "ndarray", ()), getattr(numpy, "generic", ()))
        pandas = sys.modules.get("pandas")
        self._missing = {type(getattr(pandas, name, None)) for name in ("NA", "NaT")}

    def convert(self, value: Any, depth: int) -> Any:
        self._left -= 1
        if self._left < 0:
            raise TooLargeError
        if depth == 0:
            msg = f"parts that are nested more than {_MAX_DEPTH} deep"
            raise NotPlainError(msg)
        if isinstance(value, self._of_numpy):
            return self.convert(self._from_numpy(value), depth - 1)
        if isinstance(value, list | tuple):
            return [self.convert(item, depth - 1) for item in value]
        if isinstance(value, dict) and all(type(key) is str for key in value):
            return {key: self.convert(item, depth - 1) for key, item in value.items()}
        return self._scalar(value)

    def _scalar(self, value: Any) -> Any:
        kind = type(value)
        if kind in self._missing or (kind is float and math.isnan(value)):
            return None
        if isinstance(value, dt.date | dt.time):
            return value.isoformat()
        if _is_scalar(value):
            return value
        if isinstance(value, dict):
            raise NotPlainError("a dict with keys that aren't texts")
        if kind in (int, float):
            raise NotPlainError("a number that is infinite or beyond a signed integer of 64 bits")
        msg = f"an object of the type {kind.__module__}.{kind.__name__}"
        raise NotPlainError(msg)

    def _from_numpy(self, value: Any) -> Any:
        if value.dtype.kind not in "biufUOM" or value.dtype.char == "g":  # no float is as long
            msg = f"numpy's {value.dtype}"
            raise NotPlainError(msg)
        if value.size > self._left:
            raise TooLargeError
        if value.dtype.kind == "M":  # tolist makes bare integers of some times
            numpy = sys.modules["numpy"]
            return numpy.where(numpy.isnat(value), None, numpy.datetime_as_string(value)).tolist()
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
