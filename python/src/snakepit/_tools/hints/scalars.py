"""Types without parts: numbers, text, bytes, times. Each takes its JSON form too."""

from __future__ import annotations

import contextlib
import datetime as dt
import decimal
import uuid
from typing import TYPE_CHECKING, Any, Final

import msgspec
from typing_extensions import override

from snakepit import _values
from snakepit._tools.hints.node import (
    NOTHING,
    Definitions,
    Leaf,
    Misfit,
    Schema,
    Spent,
    got,
    misfit_of,
)
from snakepit._values import codes
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable

NON_FINITE: Final = {"NaN": float("nan"), "Infinity": float("inf"), "-Infinity": float("-inf")}
"""Floats that JSON hasn't, as proto/VALUES.md writes them."""
NUMBER_OR_TEXT: Final[Schema] = {"anyOf": [{"type": "number"}, {"enum": list(NON_FINITE)}]}
_NO: Final = NOTHING


class Kind(msgspec.Struct, frozen=True):
    """What is particular to a type without parts."""

    name: str
    sample: Any
    schema: Schema
    output: Schema | None = None
    """Where results look different from what callers are asked for."""
    form: Callable[[Any], Any] = lambda _: _NO
    """Reads forms that msgspec doesn't; gives _NO for any other value."""
    native: bool = True
    """msgspec knows the type."""


class Scalar(Leaf):
    """A type without parts."""

    def __init__(self, hint: Any, kind: Kind) -> None:
        self.hint = hint
        self.name = kind.name
        self.sample = kind.sample
        self._kind = kind

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if type(value) is self.hint:
            return value
        if self.hint in (int, float):  # their forms are frequent, and an exception takes long
            made = self._kind.form(value)
            if made is not _NO:
                return made
        if self.hint in (dt.datetime, dt.time):  # msgspec would round the digits that Python cuts
            with contextlib.suppress(ValueError):
                if (made := self._kind.form(value)) is not _NO:
                    return made
        failure: msgspec.ValidationError | None = None
        if self._kind.native:
            try:
                return msgspec.convert(value, self.hint)
            except msgspec.ValidationError as e:
                failure = e
            except UnicodeEncodeError:  # msgspec encodes a text before it finds that it wants none
                raise Misfit("Unexpected text that isn't UTF-8") from None
        plain = without_numpy(value)
        try:
            made = self._kind.form(plain)
            if made is _NO and plain is not value and self._kind.native:
                made = msgspec.convert(plain, self.hint)
        except (ValueError, ArithmeticError, msgspec.ValidationError):
            made = _NO
        if made is _NO:
            raise misfit_of(failure) if failure else got(self.name, value)
        return made

    @override
    def schema(self, defs: Definitions) -> Schema:
        kind = self._kind
        return dict(kind.output if defs.output and kind.output is not None else kind.schema)

    @override
    def holds(self, value: object) -> bool:
        return type(value) is self.hint or (value is None and self.hint is type(None))


def without_numpy(value: Any) -> Any:
    """Gives the Python value of numpy's scalars, and any other value as it is."""
    np = imported("numpy")
    if np is None or not isinstance(value, np.generic):
        return value
    plain = value.item()
    return value if isinstance(plain, np.generic) else plain


def _int(value: Any) -> Any:
    # Go's encoding/json and JavaScript have floats only.
    if type(value) is not float:
        return value if type(value) is int else _NO
    if value.is_integer():
        return int(value)
    msg = f"Expected `int`, got {value!r}"
    raise Misfit(msg)


def _float(value: Any) -> Any:
    return NON_FINITE.get(value, _NO) if type(value) is str else _NO


def _complex(value: Any) -> Any:
    if type(value) in (int, float, complex):
        return complex(value)
    if type(value) is not dict or value.keys() != {"real", "imag"}:
        return _NO
    parts = [_float(v) if type(v) is str else v for v in (value["real"], value["imag"])]
    return complex(*parts) if all(type(p) in (int, float) for p in parts) else _NO


def _timedelta(value: Any) -> Any:
    return dt.timedelta(seconds=value) if type(value) in (int, float) else _NO


def _by_layout(code: int, kind: type[dt.datetime | dt.time]) -> Callable[[Any], Any]:
    """Reads the texts of proto/VALUES.md, which may end with a zone's name, and other ISO 8601."""

    def read(value: Any) -> Any:
        if type(value) is not str or not value.isascii() or len(value) > 160:
            return _NO
        try:
            ext = msgspec.msgpack.Ext(code, value.encode())
            return _values.decode(msgspec.msgpack.encode(ext))
        except _values.DecodeError:
            return kind.fromisoformat(value)  # 2024-02-29 12:30

    return read


def _bytes(kind: type) -> Callable[[Any], Any]:
    def read(value: Any) -> Any:
        return kind(value) if isinstance(value, bytes | bytearray | memoryview) else _NO

    return read


def _memoryview(value: Any) -> Any:
    if type(value) is list and all(type(v) is int for v in value):
        return memoryview(bytes(value))
    return value if type(value) is memoryview else _NO


_BASE64: Final[Schema] = {"type": "string", "contentEncoding": "base64"}
_COMPLEX: Final = {"real": {"type": "number"}, "imag": {"type": "number"}}
_COMPLEX_OUT: Final = {"real": NUMBER_OR_TEXT, "imag": NUMBER_OR_TEXT}


def _object(properties: Schema) -> Schema:
    return {"type": "object", "properties": properties, "required": list(properties)}


KINDS: Final[dict[Any, Kind]] = {
    type(None): Kind("null", None, {"type": "null"}),
    bool: Kind(
        "bool",
        sample=False,
        schema={"type": "boolean"},
        form=lambda v: v if type(v) is bool else _NO,
    ),
    int: Kind("int", 0, {"type": "integer"}, form=_int),
    float: Kind("float", 0.0, {"type": "number"}, NUMBER_OR_TEXT, form=_float),
    str: Kind("str", "", {"type": "string"}),
    bytes: Kind("bytes", b"", _BASE64, form=_bytes(bytes)),
    bytearray: Kind("bytes", bytearray(), _BASE64, form=_bytes(bytearray)),
    memoryview: Kind("bytes", memoryview(b""), _BASE64, {"type": "array"}, form=_memoryview),
    complex: Kind(
        "complex",
        _NO,
        {"anyOf": [{"type": "number"}, _object(_COMPLEX)]},
        _object(_COMPLEX_OUT),
        form=_complex,
        native=False,
    ),
    # A naive time is none in the sense of the format, so results don't promise it.
    dt.datetime: Kind(
        "datetime",
        _NO,
        {"type": "string", "format": "date-time"},
        {"type": "string"},
        form=_by_layout(codes.DATETIME, dt.datetime),
    ),
    dt.date: Kind("date", dt.date(2000, 1, 1), {"type": "string", "format": "date"}),
    dt.time: Kind(
        "time",
        _NO,
        {"type": "string", "format": "time"},
        {"type": "string"},
        form=_by_layout(codes.TIME, dt.time),
    ),
    dt.timedelta: Kind(
        "duration",
        dt.timedelta(),
        {
            "description": "seconds, or an ISO 8601 duration",
            "anyOf": [{"type": "number"}, {"type": "string", "format": "duration"}],
        },
        {"type": "number", "description": "seconds"},
        form=_timedelta,
    ),
    decimal.Decimal: Kind("decimal", decimal.Decimal(), {"type": "string", "format": "decimal"}),
    uuid.UUID: Kind("uuid", _NO, {"type": "string", "format": "uuid"}),
}


def key_from_json(text: str) -> Any:
    """Gives the value whose JSON text is a key, as ``7`` is in ``{"7": 2.5}``; _NO without one."""
    if text not in ("null", "true", "false") and not text.startswith(tuple('"[-0123456789')):
        return _NO
    try:
        return msgspec.json.decode(text)
    except (msgspec.DecodeError, RecursionError):
        return _NO


class Anything(Leaf):
    """``Any``, ``object``, and what says nothing about a value."""

    name = "any"

    def __init__(self, hint: Any = Any) -> None:
        self.hint = hint

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        return value

    @override
    def schema(self, defs: Definitions) -> Schema:
        return {}
