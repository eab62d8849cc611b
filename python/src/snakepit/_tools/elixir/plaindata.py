"""Results as plain data, with the Elixir project's markers for the rest."""

from __future__ import annotations

import contextlib
import dataclasses
import enum
import functools
import math
import os
import re
import uuid
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors

if TYPE_CHECKING:
    from collections.abc import Callable

UNSERIALIZABLE_KEY: Final = "__ffi_unserializable__"
TYPE_KEY: Final = "__type__"
REPR_KEY: Final = "__repr__"

_MAX_DEPTH: Final = 100
_CONVERTERS: Final = ("model_dump", "to_dict", "_asdict", "tolist", "isoformat")
_SECRET: Final = re.compile(
    r"""(bearer\s+|\bsk-|(?:key|token|secret|password)["']?\s*[=:]\s*)"""
    r"""("[^"]*"?|'[^']*'?|[^\s"',)]+)""",
    re.IGNORECASE,
)


def to_plain(value: Any, _within: tuple[int, ...] = ()) -> Any:
    """Gives numbers, text, bytes, lists and dicts."""
    if value is None or isinstance(value, int | float | str | bytes):
        return value
    if isinstance(value, bytearray):
        return bytes(value)
    if id(value) in _within or len(_within) > _MAX_DEPTH:
        return marker_of(value)
    within = (*_within, id(value))
    if isinstance(value, dict):
        return {str(key): to_plain(item, within) for key, item in value.items()}
    if isinstance(value, list | tuple | set | frozenset) and not hasattr(value, "_asdict"):
        return [to_plain(item, within) for item in value]
    return to_plain(_simpler(value), within)


def is_data(value: object) -> bool:
    """Tells whether a value is a built-in container or text, or its class can convert it."""
    kinds = (str, bytes, bytearray, dict, list, tuple, set, frozenset, enum.Enum)
    return isinstance(value, kinds) or any(hasattr(type(value), name) for name in _CONVERTERS)


def _simpler(value: Any) -> Any:
    _refuse_repeated_labels(value)
    for name in _CONVERTERS:
        with contextlib.suppress(Exception):  # the next one may do
            return _converted(value, name, functools.partial(getattr(type(value), name), value))
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return _fields_of(value)
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, uuid.UUID):
        return str(value)
    for name in _CONVERTERS:
        if not hasattr(type(value), name):  # a proxy has the methods of the object behind it
            with contextlib.suppress(Exception):
                return _converted(value, name, getattr(value, name))
    return marker_of(value)


def _fields_of(value: Any) -> dict[str, Any]:
    """Gives a dataclass's public attributes, as the Elixir project's orjson does."""
    names = (*(f.name for f in dataclasses.fields(value)), *getattr(value, "__dict__", ()))
    return {name: getattr(value, name) for name in names if not name.startswith("_")}


def _converted(value: object, name: str, convert: Callable[[], Any]) -> Any:
    """Calls a value's converter, and raises OverflowError if tolist gives too many elements."""
    if name != "tolist":
        return convert()
    if _fits(math.prod(getattr(value, "shape", ()))):
        made = convert()
        if not isinstance(made, list) or _fits(len(made)):
            return made
    raise OverflowError


def _refuse_repeated_labels(value: Any) -> None:
    """Refuses a frame or a series whose to_dict would keep one value for each repeated label."""
    is_of_pandas = any(kind.__name__ == "NDFrame" for kind in type(value).__mro__)
    if is_of_pandas and not all(axis.is_unique for axis in value.axes):
        text = f"a {type(value).__qualname__} with a repeated label would lose values in to_dict"
        raise errors.InvalidResultError(text, hint="call reset_index, or rename the columns")


def _fits(elements: int) -> bool:
    return elements <= _number("SNAKEPIT_TOLIST_MAX_ELEMENTS", 1_000_000)


def _number(variable: str, default: int) -> int:
    text = os.environ.get(variable, "").strip()
    return int(text) if text.isdecimal() else default


def marker_of(value: object) -> dict[str, object]:
    """Describes a value that has no form as plain data."""
    name = f"{type(value).__module__}.{type(value).__name__}"
    marker: dict[str, object] = {UNSERIALIZABLE_KEY: True, TYPE_KEY: name}
    detail = os.environ.get("SNAKEPIT_UNSERIALIZABLE_DETAIL", "").strip().lower()
    if detail in ("type", "repr_truncated", "repr_redacted_truncated"):
        text = f"<unserializable {name}>"
        if detail != "type":
            text = f"<repr failed for {name}>"
            with contextlib.suppress(Exception):  # the adapter's own __repr__
                text = repr(value)
        if "redacted" in detail:
            text = _SECRET.sub(r"\1<REDACTED>", text)
        marker[REPR_KEY] = text[: _longest_repr()]
    return marker


def _longest_repr() -> int:
    try:
        wanted = int(os.environ.get("SNAKEPIT_UNSERIALIZABLE_REPR_MAXLEN", ""))
    except ValueError:
        return 500
    return max(0, min(wanted, 2000))
