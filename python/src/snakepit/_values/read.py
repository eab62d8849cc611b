"""Decodes values, and never runs code that the data names."""

from __future__ import annotations

import array
import datetime as dt
import decimal
import importlib
import math
import re
import struct
import sys
import uuid
import zoneinfo
from typing import TYPE_CHECKING, Any, Final

import msgspec
from msgspec import MsgspecError
from msgspec.msgpack import Decoder, Ext

from snakepit._values import codes, frames
from snakepit._values.codes import DATETIME_TEXT, KIND_OF_FORMAT, TIME_TEXT, Marker
from snakepit._values.shared import map_buffer

if TYPE_CHECKING:
    from collections.abc import Callable


_DATETIME: Final = codes.DATETIME
_SHORTEST_DATETIME: Final = len("2024-02-29T12:30:00")
_END_OF_ZONE: Final = ord("]")
_from_iso: Final = dt.datetime.fromisoformat


def _to_bigint(data: memoryview) -> int:
    if not data or data[0] > 1:
        raise ValueError("bigint without a sign")
    magnitude = int.from_bytes(data[1:])
    return -magnitude if data[0] else magnitude


def _to_datetime(data: memoryview) -> dt.datetime:
    m = DATETIME_TEXT.fullmatch(str(data, "ascii"))
    if m is None:
        raise ValueError("malformed datetime")
    value = dt.datetime.fromisoformat(m["local"] + (m["offset"] or ""))
    zone = _zone(m["zone"])
    if zone is None:
        return value
    if value.tzinfo is None:
        return value.replace(tzinfo=zone)
    for fold in (0, 1):  # the local time may occur twice; the offset tells which one it is
        local = value.replace(tzinfo=zone, fold=fold)
        if local.utcoffset() == value.utcoffset():
            return local
    return value.astimezone(zone)  # the zone's rules differ here; the instant stays


def _to_time(data: memoryview) -> dt.time:
    m = TIME_TEXT.fullmatch(str(data, "ascii"))
    if m is None:
        raise ValueError("malformed time")
    value = dt.time.fromisoformat(m["local"] + (m["offset"] or ""))
    zone = _zone(m["zone"])
    return value if zone is None else value.replace(tzinfo=zone)


def _zone(name: str | None) -> dt.tzinfo | None:
    if name is None:
        return None
    try:
        return zoneinfo.ZoneInfo(name)
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        return None


def _to_timedelta(data: memoryview) -> dt.timedelta:
    days, seconds, nanos = struct.unpack(">iII", data)
    return dt.timedelta(days=days, seconds=seconds, microseconds=nanos // 1000)


def _to_uuid(data: memoryview) -> uuid.UUID:
    """Has msgspec make it, in a tenth of the time that the class's own __init__ takes."""
    return msgspec.convert(bytes(data), uuid.UUID)


def _to_complex(data: memoryview) -> complex:
    return complex(*struct.unpack(">dd", data))


def _to_text(data: memoryview) -> str:
    try:
        return str(data, "utf-8", "surrogatepass")
    except UnicodeDecodeError:  # bytes that were never text, as in a file's name from Go
        return str(data, "utf-8", "surrogateescape")


def _list_of(data: memoryview) -> list[Any]:
    items = decoder.decode(data)
    if not isinstance(items, list):
        raise TypeError("expected an array")
    return items


_DTYPE: Final = re.compile(r"[<>|=][biufcmMSU][1-9]\d{0,8}(?:\[\d{0,9}[a-zA-Zμ]{1,8}\])?")


def _dtype_text(dtype: object) -> str:
    if not isinstance(dtype, str) or not _DTYPE.fullmatch(dtype):
        msg = f"dtype {dtype!r:.64} isn't allowed"
        raise ValueError(msg)
    return dtype


_ARRAY: Final = Decoder(tuple[Any, Any, memoryview])


def _array_parts(data: memoryview) -> tuple[str, list[int], memoryview]:
    """Read an array. Its elements stay in data, which is valid only during the decoding."""
    dtype, shape, raw = _ARRAY.decode(data)
    if not isinstance(shape, list) or not all(type(n) is int and n >= 0 for n in shape):
        raise ValueError("shape isn't a list of lengths")
    return _dtype_text(dtype), shape, raw


def _installed(name: str) -> Any:
    try:
        return importlib.import_module(name)
    except ImportError:
        return None


def _to_ndarray(data: memoryview) -> Any:
    dtype, shape, raw = _array_parts(data)
    np = _installed("numpy")
    if np is None:
        return Ext(codes.NDARRAY, bytes(data))
    return _elements(np, dtype, raw).reshape(shape).copy()


def _to_ndarray_view(data: memoryview) -> Any:
    dtype, shape, raw = _array_parts(data)
    np = _installed("numpy")
    if np is None:
        return Ext(codes.NDARRAY, bytes(data))
    made = _elements(np, dtype, raw).reshape(shape)
    if not made.flags.aligned:  # numpy would copy it for each operation, and C code may crash
        made = made.copy()
    made.flags.writeable = False
    return made


def _to_scalar(data: memoryview) -> Any:
    dtype, raw = _list_of(data)
    np = _installed("numpy")
    if np is None:
        return Ext(codes.SCALAR, bytes(data))
    (value,) = _elements(np, _dtype_text(dtype), raw)
    return value


def _elements(np: Any, dtype: str, raw: bytes | memoryview) -> Any:
    if dtype[1] == "U" and (np.frombuffer(raw, dtype[0] + "u4") > sys.maxunicode).any():
        raise ValueError("no such character")
    return np.frombuffer(raw, dtype=np.dtype(dtype))


def _to_memoryview(data: memoryview, *, copy: bool = True) -> Any:
    dtype, shape, raw = _array_parts(data)
    view = _view(dtype, shape, memoryview(bytes(raw)) if copy else raw)
    return Ext(codes.MEMORYVIEW, bytes(data)) if view is None else view


def _view(dtype: str, shape: list[int], raw: memoryview) -> Any:
    form = "c" if dtype[1:] == "S1" else _format(dtype, "@bBhHiIlLqQfd?")
    if form is None:
        return None
    if math.prod(shape) * int(dtype[2:]) != len(raw):
        raise ValueError("shape and elements don't fit together")
    if 0 in shape:
        return raw.cast(form)  # type: ignore[call-overload]
    return raw.cast(form, shape)  # type: ignore[call-overload]


def _to_array(data: memoryview) -> Any:
    dtype, _, raw = _array_parts(data)
    form = _format(dtype, "@bBhHiIlLqQfd")
    return Ext(codes.ARRAY, bytes(data)) if form is None else array.array(form, bytes(raw))


def _format(dtype: str, among: str) -> str | None:
    """Find the native format that a dtype names; None where there is none."""
    if dtype[0] not in ("|", "<" if sys.byteorder == "little" else ">"):
        return None
    for form in among[1:]:
        if f"{KIND_OF_FORMAT[form]}{struct.calcsize(form)}" == dtype[1:]:
            return form
    return None


def _to_arrow(data: memoryview, *, copy: bool = True) -> Any:
    ipc = data[1:]
    made = _arrow(bytes(data[:1]), bytes(ipc) if copy or not _is_aligned(ipc) else ipc)
    return Ext(codes.ARROW, bytes(data)) if made is None else made


def _is_aligned(ipc: memoryview) -> bool:
    pa = _installed("pyarrow")
    return pa is not None and bool(pa.py_buffer(ipc).address % 8 == 0)


def _arrow(kind: bytes, ipc: bytes | memoryview) -> Any:
    pa = _installed("pyarrow")
    # Before version 15 pyarrow unpickles metadata of a schema.
    if pa is None or int(pa.__version__.split(".")[0]) < 15:
        return None
    with pa.ipc.open_stream(ipc) as stream:
        table = stream.read_all()
    if kind == b"T":
        return table
    batches = table.combine_chunks().to_batches()
    return batches[0] if batches else pa.RecordBatch.from_pylist([], schema=table.schema)


_SHARED: Final = Decoder(tuple[int, int, str, int, str, list[int]])


def _to_shared(data: memoryview) -> Any:
    try:
        pid, fd, name, code, dtype, shape = _SHARED.decode(data)
    except MsgspecError:  # a program's own use of this code
        return Ext(codes.SHARED, bytes(data))
    raw = map_buffer(pid, fd, name)
    if code == codes.ARROW:
        made = _arrow(dtype.encode(), raw)
    elif code == codes.NDARRAY:
        np = _installed("numpy")
        made = None if np is None else _elements(np, _dtype_text(dtype), raw).reshape(shape)
    else:
        made = _view(_dtype_text(dtype), shape, raw)
    if made is None:
        raise ValueError("this buffer needs numpy or pyarrow, which the worker doesn't have")
    return made


def _to_table(data: memoryview) -> Any:
    kind, index, columns = _list_of(data)
    made = frames.read(kind, index, columns)
    return Ext(codes.TABLE, bytes(data)) if made is None else made


def _to_map(data: memoryview) -> dict[Any, Any]:
    pairs = _list_of(data)
    made = {hashable(key): value for key, value in pairs}
    if len(made) < len(pairs):
        msg = "a map has keys that are equal in Python, such as times within one microsecond"
        raise ValueError(msg)
    return made


def hashable(key: Any) -> Any:
    """Makes a decoded key hashable: a list becomes a tuple, and a map the tuple of its values."""
    if type(key) is dict:
        return tuple(hashable(v) for v in key.values())
    return tuple(map(hashable, key)) if type(key) in (list, tuple) else key


_DECODERS: Final[dict[int, Callable[[memoryview], Any]]] = {
    codes.BIGINT: _to_bigint,
    codes.DATETIME: _to_datetime,
    codes.DATE: lambda d: dt.date.fromisoformat(str(d, "ascii")),
    codes.TIME: _to_time,
    codes.TIMEDELTA: _to_timedelta,
    codes.DECIMAL: lambda d: decimal.Decimal(str(d, "ascii")),
    codes.UUID: _to_uuid,
    codes.TUPLE: lambda d: tuple(_list_of(d)),
    codes.SET: lambda d: set(_list_of(d)),
    codes.FROZENSET: lambda d: frozenset(_list_of(d)),
    codes.COMPLEX: _to_complex,
    codes.TEXT: _to_text,
    codes.BYTEARRAY: bytearray,
    codes.NDARRAY: _to_ndarray,
    codes.SCALAR: _to_scalar,
    codes.MEMORYVIEW: _to_memoryview,
    codes.ARRAY: _to_array,
    codes.ARROW: _to_arrow,
    codes.MARKER: Decoder(Marker).decode,
    codes.MAP: _to_map,
    codes.TABLE: _to_table,
    codes.SHARED: _to_shared,
}


def _ext_hook(code: int, data: memoryview) -> Any:
    if code == _DATETIME and len(data) >= _SHORTEST_DATETIME and data[-1] != _END_OF_ZONE:
        return _from_iso(str(data, "ascii"))  # the most frequent extension, in few steps
    known = _DECODERS.get(code)
    return Ext(code, bytes(data)) if known is None else known(data)


_VIEWS: Final[dict[int, Callable[[memoryview], Any]]] = {
    codes.NDARRAY: _to_ndarray_view,
    codes.MEMORYVIEW: lambda d: _to_memoryview(d, copy=False),
    codes.ARROW: lambda d: _to_arrow(d, copy=False),
}


def view_hook(code: int, data: memoryview) -> Any:
    """Decodes an extension as the decoder does, but its buffer as a view of data."""
    known = _VIEWS.get(code)
    return _ext_hook(code, data) if known is None else known(data)


decoder: Final[Decoder[Any]] = Decoder(ext_hook=_ext_hook)
