"""Types that have one encoding."""

from __future__ import annotations

import datetime as dt
import decimal
import struct
import uuid
from typing import TYPE_CHECKING, Any, Final

import msgspec
from ormsgpack import Ext, Fragment

from snakepit._values import codes
from snakepit._values.codes import DATETIME_TEXT, MAX_DEPTH, Marker, encoder

if TYPE_CHECKING:
    from collections.abc import Callable

_MIN_INT: Final = -(1 << 63)
_MAX_INT: Final = (1 << 64) - 1
SCALARS: Final = frozenset({type(None), bool, int, float, str, bytes})
_json: Final = msgspec.json.Encoder().encode
NO_ENCODING: Final = "no encoding"
TOO_DEEP: Final = f"deeper than {MAX_DEPTH}"


class Unencodable(Exception):  # noqa: N818 - Writer catches it; no caller sees it
    """The value becomes a marker; the argument says why."""


def _int(value: int) -> Any:
    if _MIN_INT <= value <= _MAX_INT:
        return value
    size = (value.bit_length() + 7) // 8
    return Ext(codes.BIGINT, (b"\x01" if value < 0 else b"\x00") + abs(value).to_bytes(size))


def text_ext(value: str) -> Any:
    """Gives a text as it is, unless it has a lone surrogate."""
    try:
        value.encode()
    except UnicodeEncodeError:
        return Ext(codes.TEXT, value.encode("utf-8", "surrogatepass"))
    return value


def _zone_name(zone: dt.tzinfo | None) -> str:
    name = getattr(zone, "key", None) or getattr(zone, "zone", None)  # zoneinfo; pytz
    return f"[{name}]" if isinstance(name, str) else ""


def datetime_ext(value: dt.datetime) -> Any:
    text = value.isoformat() + _zone_name(value.tzinfo)
    if not DATETIME_TEXT.fullmatch(text):  # pandas' NaT is a datetime
        raise Unencodable(NO_ENCODING)
    return Ext(codes.DATETIME, text.encode())


def _datetime(value: dt.datetime) -> Any:
    """Has msgspec write the usual times, in a quarter of the time that isoformat takes."""
    zone = value.tzinfo
    if zone is None:
        return Ext(codes.DATETIME, _json(value)[1:-1])
    if zone is dt.UTC:
        return Ext(codes.DATETIME, _json(value)[1:-2] + b"+00:00")
    if hasattr(zone, "key") or hasattr(zone, "zone"):
        return datetime_ext(value)
    return Ext(codes.DATETIME, value.isoformat().encode())


def time_ext(value: dt.time) -> Any:
    text = value.isoformat() + _zone_name(value.tzinfo)
    return Ext(codes.TIME, text.encode())


def _timedelta(value: dt.timedelta) -> Any:
    return Ext(
        codes.TIMEDELTA, struct.pack(">iII", value.days, value.seconds, value.microseconds * 1000)
    )


def _ext(value: msgspec.msgpack.Ext) -> Any:
    if value.code in (
        codes.JSON_TEXT,
        codes.FORMS,
    ):  # a caller may have sent it, and hosts trust it
        raise Unencodable("only the SDK writes this extension")
    return Fragment(encoder.encode(value))


EXACT: Final[dict[type, Callable[[Any], Any]]] = {
    **dict.fromkeys(SCALARS, lambda v: v),
    int: _int,
    dt.datetime: _datetime,
    dt.date: lambda v: Ext(codes.DATE, _json(v)[1:-1]),
    dt.time: time_ext,
    dt.timedelta: _timedelta,
    decimal.Decimal: lambda v: Ext(codes.DECIMAL, str(v).encode()),
    uuid.UUID: lambda v: Ext(codes.UUID, v.int.to_bytes(16)),
    complex: lambda v: Ext(codes.COMPLEX, struct.pack(">dd", v.real, v.imag)),
    Ext: lambda v: v,
    msgspec.msgpack.Ext: _ext,
    Marker: lambda v: Ext(codes.MARKER, encoder.encode(v)),
}
