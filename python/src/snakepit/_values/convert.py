"""Conversions to something simpler, in the order of proto/VALUES.md.

Each gives _NO when it doesn't apply, else an Ext or a simpler value to encode.
"""

from __future__ import annotations

import array
import collections
import collections.abc
import dataclasses
import datetime as dt
import decimal
import enum
import functools
import gc
import io
import math
import os
import re
import struct
import sys
import uuid
from typing import TYPE_CHECKING, Any, Final

import msgspec
from ormsgpack import Ext

from snakepit._values import codes, devices, expired, media, pictures
from snakepit._values.codes import DTYPE_KINDS, KIND_OF_FORMAT, MAX_LISTED, encoder
from snakepit._values.contents import Unfaithful, entries_of, is_sparse, items_of
from snakepit._values.exact import NO_ENCODING, Unencodable, datetime_ext, time_ext
from snakepit._values.libraries import MAX_CLASSES, imported, is_from

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_NO: Final = object()
LARGE: Final = 1 << 16
"""From this size on msgpack writes a length of four bytes."""
_SIZES: Final = range(LARGE, 1 << 31)


def _from_numpy(value: Any) -> Any:
    np = imported("numpy")
    if np is None:
        return _NO
    if isinstance(value, (np.ndarray, np.generic)):
        value = _widened(value)
    if isinstance(value, np.ma.mvoid) and _has_times(value.dtype):
        return _item(np, value)
    if isinstance(value, np.ma.MaskedArray):
        return _masked(np, value)
    if isinstance(value, np.ndarray):
        _refuse_unit(value)
        return _ndarray(np, value)
    if isinstance(value, np.generic):
        dtype = value.dtype
        if dtype.kind in DTYPE_KINDS and dtype.itemsize:
            return Ext(codes.SCALAR, encoder.encode([dtype.str, value.tobytes()]))
        if _has_times(dtype):
            return _item(np, value)
        return _NO if dtype.kind in "VO" else value.item()
    return _NO


def _is_narrow(dtype: Any) -> bool:
    """Recognizes the dtypes that jax adds to numpy, such as bfloat16, float8_e5m2 and int4."""
    return bool(dtype.type.__module__ == "ml_dtypes")


def _widened(value: Any) -> Any:
    """Gives an array or a scalar of a narrow dtype one of numpy's own, which holds it exactly."""
    if not _is_narrow(value.dtype):
        return value
    name = value.dtype.name
    if "complex" in name:
        return value.astype("complex64")
    if "int" in name:
        return value.astype("uint8" if name.startswith("u") else "int8")
    return value.astype("float32")


def _refuse_unit(value: Any) -> None:
    """Refuse a quantity of a library such as pint or astropy, which would become a bare number."""
    if not (hasattr(value.__class__, "to_base_units") or hasattr(value.__class__, "to_value")):
        return
    unit = getattr(value, "units", getattr(value, "unit", "unknown"))
    if str(unit) not in ("", "dimensionless"):
        why = "it would lose its unit; give its number in the unit that the receiver expects"
        raise Unfaithful(why)


def _masked(np: Any, value: Any) -> Any:
    """List a masked array, with None for each masked element."""
    if value.size > MAX_LISTED:
        why = f"a masked array of more than {MAX_LISTED} elements"
        raise Unfaithful(why)
    return _with_times(np, value) if _has_times(value.dtype) else value.tolist()


def _has_times(dtype: Any) -> bool:
    """Tell whether a dtype is of times or spans, or has such a field."""
    return dtype.kind in "Mm" or any(_has_times(dtype[name]) for name in dtype.names or ())


def _with_times(np: Any, value: Any) -> Any:
    """List an array. tolist gives ints for times that Python has no type for, like nanoseconds."""
    listed = np.empty(value.shape, object)
    for at in np.ndindex(value.shape):
        listed[at] = _item(np, value[at])
    return listed.tolist()


def _item(np: Any, value: Any) -> Any:
    """Give an element or a field as tolist does, but keep a time that would become an int."""
    if value is np.ma.masked:
        return None
    if not isinstance(value, (np.generic, np.ma.mvoid)):
        return value
    if value.dtype.names:
        return tuple(_item(np, value[name]) for name in value.dtype.names)
    item = value.item()
    return value if value.dtype.kind in "Mm" and type(item) is int else item


def _ndarray(np: Any, value: Any) -> Any:
    dtype = value.dtype
    if dtype.kind == "T" or (dtype.kind in "SU" and not dtype.itemsize):
        return value.tolist() if value.size <= MAX_LISTED else _NO
    if dtype.names and _has_times(dtype) and value.size <= MAX_LISTED:
        return _with_times(np, value)
    if dtype.kind not in DTYPE_KINDS:
        return _NO
    return array_ext(codes.NDARRAY, _flat(np, value), value.shape, dtype.str)


def _flat(np: Any, value: Any) -> memoryview:
    return memoryview(np.ascontiguousarray(value).reshape(-1).view(np.uint8))


def array_ext(code: int, data: memoryview, shape: Iterable[int], dtype: str = "") -> Ext:
    """Build the extension with one copy of the data. Without a dtype it's the buffer's own."""
    return Ext(code, b"".join((_array_head(dtype or _dtype_of(data), shape, data.nbytes), data)))


def _array_head(dtype: str, shape: Iterable[int], size: int) -> bytes:
    # The None holds the place of the elements. Its one byte is replaced by the head of their bytes.
    with_none = encoder.encode([dtype, [int(n) for n in shape], None])
    return with_none[:-1] + _bytes_head(size)


def _bytes_head(size: int) -> bytes:
    return struct.pack(">BI", 0xC6, size)


def buffer_parts(value: Any) -> tuple[bytes, bytes | memoryview] | None:
    """Give the encoding of large bytes or a large array as a head and the value's own memory."""
    if type(value) is bytes:
        return (_bytes_head(len(value)), value) if len(value) in _SIZES else None
    if type(value) is memoryview:
        return _memoryview_parts(value)
    np = imported("numpy")
    if np is None or type(value) is not np.ndarray:
        return None
    if value.dtype.kind not in DTYPE_KINDS or value.nbytes not in _SIZES or _is_narrow(value.dtype):
        return None
    return _ext_head(codes.NDARRAY, value.dtype.str, value.shape, value.nbytes), _flat(np, value)


def _memoryview_parts(view: memoryview) -> tuple[bytes, memoryview] | None:
    try:
        if view.nbytes not in _SIZES:
            return None
        head = _ext_head(codes.MEMORYVIEW, _dtype_of(view), view.shape or (), view.nbytes)
        return head, view.cast("B")
    except (KeyError, TypeError, ValueError):  # of another format, with gaps, or released
        return None


def _ext_head(code: int, dtype: str, shape: Iterable[int], size: int) -> bytes:
    head = _array_head(dtype, shape, size)
    return struct.pack(">BIb", 0xC9, len(head) + size, code) + head


def _from_pandas(value: Any) -> Any:
    """Convert NaT and NA to None, and what has no other form than its text, like 2024-02."""
    pd = imported("pandas")
    if pd is None:
        return _NO
    if value is pd.NaT or value is pd.NA:  # NaT would count as a datetime otherwise
        return None
    return str(value) if isinstance(value, (pd.Period, pd.Interval)) else _NO


def _from_sparse(value: Any) -> Any:
    return media.sparse_entries(value) if is_sparse(value) else _NO


def _from_picture(value: Any) -> Any:
    wanted = pictures.wish.get()
    if wanted is None or not wanted.images:
        return _NO
    try:
        return pictures.as_file(value, wanted.media_type) or _NO
    except Exception as e:
        raise pictures.undrawable(e) from e


def _from_image(value: Any) -> Any:
    """Convert an image of Pillow to its array, also in a worker without numpy."""
    pillow = imported("PIL.Image")
    if pillow is None or not isinstance(value, pillow.Image):
        return _NO
    media.refuse_ambiguous(value)
    pixels = media.without_palette(value).__array_interface__
    data = pixels["data"].replace(b"\xff", b"\1") if value.mode == "1" else pixels["data"]
    return array_ext(codes.NDARRAY, memoryview(data), pixels["shape"], pixels["typestr"])


def _from_torch(value: Any) -> Any:
    if not isinstance(value, getattr(imported("torch"), "Tensor", ())):
        return _NO
    plain = media.plain_tensor(value)
    return plain if type(plain) is list else plain.numpy()


def _from_memory_file(value: Any) -> Any:
    """Convert a BytesIO. model_dump takes one for an iterator, and hides it in a wrapper."""
    if type(value).__name__ == "SerializationIterator":
        value = next(
            (held for held in gc.get_referents(value) if isinstance(held, io.BytesIO)), None
        )
    return value.getvalue() if isinstance(value, io.BytesIO) else _NO


def _from_enum(value: Any) -> Any:
    return value.value if isinstance(value, enum.Enum) else _NO


def _from_struct(value: Any) -> Any:
    if not isinstance(value, msgspec.Struct):
        return _NO
    out = {f.encode_name: getattr(value, f.name) for f in msgspec.structs.fields(value)}
    config = value.__struct_config__
    tag = {config.tag_field: config.tag} if config.tag_field else {}
    return tag | {k: v for k, v in out.items() if v is not msgspec.UNSET}


def _from_dataclass(value: Any) -> Any:
    kind: Any = type(value)
    if not dataclasses.is_dataclass(value):
        return _NO
    return {name: getattr(value, name) for name in _field_names(kind)}


@functools.lru_cache(maxsize=MAX_CLASSES)
def _field_names(kind: Any) -> tuple[str, ...]:
    return tuple(field.name for field in dataclasses.fields(kind))


def _from_attrs(value: Any) -> Any:
    fields = getattr(type(value), "__attrs_attrs__", None)
    if fields is None:
        return _NO
    return {f.name: getattr(value, f.name) for f in fields}


def _by_method(name: str) -> Callable[[Any], Any]:
    def convert(value: Any) -> Any:
        # Looked up on the class, since a mock has every attribute.
        return getattr(value, name)() if callable(getattr(type(value), name, None)) else _NO

    return convert


def _from_model(value: Any) -> Any:
    if not callable(getattr(type(value), "model_dump", None)):
        return _NO
    expired.reload_all(value)
    return value.model_dump()


def _from_row(value: Any) -> Any:
    """Converts what has _asdict, as a row of SQLAlchemy. A join can give it a name twice."""
    made = _by_method("_asdict")(value)
    names = getattr(value, "_fields", None) if type(made) is dict else None
    if type(names) is tuple and len(set(names)) < len(names):
        raise Unfaithful("it has a name more than once")
    return made


def _from_subclass(value: Any) -> Any:
    for base, plain in _BASES:
        if isinstance(value, base):
            return plain(value)
    return _NO


def _plain_span(value: dt.timedelta) -> dt.timedelta:
    """Convert a subclass, whose parts may mean something else: those of pendulum have signs."""
    by_parts = dt.timedelta(value.days, value.seconds, value.microseconds)
    is_same = abs(by_parts.total_seconds() - value.total_seconds()) < 1
    return by_parts if is_same else dt.timedelta.__pos__(value)


_BASES: Final[tuple[tuple[type, Callable[[Any], Any]], ...]] = (
    (int, int.__int__),
    (float, float.__float__),
    (str, str.__str__),
    (bytes, lambda v: bytes(memoryview(v))),
    (bytearray, lambda v: bytearray(memoryview(v))),
    (complex, lambda v: complex(v.real, v.imag)),
    (dt.datetime, datetime_ext),
    (dt.date, lambda v: dt.date(v.year, v.month, v.day)),
    (dt.time, time_ext),
    (dt.timedelta, _plain_span),
    (decimal.Decimal, decimal.Decimal),
    (uuid.UUID, lambda v: uuid.UUID(bytes=v.bytes)),
    (list, lambda v: items_of(v, list)),
    (dict, entries_of),
    (tuple, lambda v: tuple(items_of(v, tuple))),
    (set, lambda v: set(items_of(v, set))),
    (frozenset, lambda v: frozenset(items_of(v, frozenset))),
)


def _from_namedtuple(value: Any) -> Any:
    fields = getattr(type(value), "_fields", None)
    if fields is None or not isinstance(value, tuple):
        return _NO
    return dict(zip(fields, value, strict=True))


def _from_abstract(value: Any) -> Any:
    if isinstance(value, collections.abc.Mapping):
        return entries_of(value)
    if isinstance(value, range):
        return list(value) if len(value) <= MAX_LISTED else _NO
    views = (collections.abc.KeysView, collections.abc.ItemsView, collections.abc.ValuesView)
    return list(value) if isinstance(value, (collections.deque, *views)) else _NO


def _from_array_method(value: Any) -> Any:
    np = imported("numpy")
    kind = type(value)
    if np is None or not (hasattr(kind, "__array__") or hasattr(kind, "__array_interface__")):
        return _NO
    _refuse_unit(value)
    found = _tensor(np, value)
    if not isinstance(found, np.ndarray) or found.dtype.kind not in DTYPE_KINDS:
        return _NO
    return _unrounded(np, value, found) if found.dtype.kind == "f" else found


def _unrounded(np: Any, value: Any, floats: Any) -> Any:
    """List the ints of pandas or pyarrow if floats, which they become beside gaps, rounds one."""
    pd, pa = imported("pandas"), imported("pyarrow")
    of_pandas = pd is not None and isinstance(value, (pd.api.extensions.ExtensionArray, pd.Index))
    of_arrow = pa is not None and isinstance(value, (pa.Array, pa.ChunkedArray))
    if not (of_pandas or of_arrow) or not (np.abs(floats) >= np.float64(2**53)).any():
        return floats
    items = value.to_pylist() if of_arrow else list(value)
    if not any(isinstance(v, (int, np.integer)) and int(v) != float(v) for v in items):
        return floats
    if len(items) > MAX_LISTED:
        why = f"more than {MAX_LISTED} large ints with gaps"
        raise Unfaithful(why)
    return [int(v) if isinstance(v, (int, np.integer)) else None for v in items]


def _tensor(np: Any, value: Any) -> Any:
    """Fetch a tensor from its device, without its gradient, in a dtype that numpy has."""
    if str(getattr(value, "dtype", "")) == "torch.bfloat16":
        value = value.float()
    for step in ("detach", "cpu"):
        if callable(getattr(type(value), step, None)):
            value = getattr(value, step)()
    return _widened(np.asarray(value))


def _from_buffer(value: Any) -> Any:
    if isinstance(value, array.array) and value.typecode not in "uw":
        return array_ext(codes.ARRAY, memoryview(value), (len(value),))
    try:
        view = memoryview(value)
    except TypeError:
        return _NO
    data = view if view.c_contiguous else memoryview(view.tobytes())
    return array_ext(codes.MEMORYVIEW, data, view.shape or (), _dtype_of(view))


def buffer_ext(value: bytearray | memoryview) -> Any:
    """Gives the extension for a bytearray or a memoryview."""
    return Ext(codes.BYTEARRAY, bytes(value)) if type(value) is bytearray else simpler(value)


def _dtype_of(view: memoryview) -> str:
    """Give the numpy name of a buffer's elements."""
    form = view.format.lstrip("@=<>!|")
    native = "<" if sys.byteorder == "little" else ">"
    order = {"<": "<", ">": ">", "!": ">"}.get(view.format[0], native)
    kind = KIND_OF_FORMAT[form.removeprefix("<")]
    return f"{'|' if view.itemsize == 1 else order}{kind}{view.itemsize}"


POLARS_NUMBERS: Final = {
    "Int8": "b",
    "Int16": "h",
    "Int32": "i",
    "Int64": "q",
    "UInt8": "B",
    "UInt16": "H",
    "UInt32": "I",
    "UInt64": "Q",
    "Float32": "f",
    "Float64": "d",
}


def polars_elements(series: Any) -> Any:
    """Give a polars series' elements: an array of numbers, or a list.

    It's the same whether numpy is there or not.
    """
    code = POLARS_NUMBERS.get(str(series.dtype))
    if code is None or series.null_count():
        return series.to_list()
    numbers = array.array(code, series.to_list())
    return array_ext(codes.NDARRAY, memoryview(numbers), (len(numbers),))


def _from_polars(value: Any) -> Any:
    pl = imported("polars")
    if pl is None or not isinstance(value, getattr(pl, "Series", ())):
        return _NO
    return polars_elements(value)


def _from_arrow(value: Any) -> Any:
    pa = imported("pyarrow")
    if pa is None or not isinstance(value, (pa.Table, pa.RecordBatch)):
        return _NO
    sink = pa.BufferOutputStream()
    with pa.ipc.new_stream(sink, value.schema) as out:
        out.write(value)
    kind = b"T" if isinstance(value, pa.Table) else b"B"
    return Ext(codes.ARROW, kind + sink.getvalue().to_pybytes())


def _from_arrow_items(value: Any) -> Any:
    """Convert a scalar, whose buffer is no content, and times whose zone numpy would drop."""
    pa = imported("pyarrow")
    if pa is None:
        return _NO
    if isinstance(value, pa.Scalar):
        return value.as_py()
    if not isinstance(value, (pa.Array, pa.ChunkedArray)):
        return _NO
    # numpy's times are in UTC.
    is_local = getattr(value.type, "tz", None) not in (None, "UTC", "+00:00")
    return value.to_pylist() if is_local and len(value) <= MAX_LISTED else _NO


def _from_tolist(value: Any) -> Any:
    if hasattr(type(value), "nnz") or not callable(getattr(type(value), "tolist", None)):
        return _NO
    size: Any = getattr(value, "size", None)
    if callable(size):
        size = math.prod(size())
    if size is None:
        size = len(value)
    return value.tolist() if size <= MAX_LISTED else _NO


_MADE_FROM_TEXT: Final = frozenset({"fractions", "ipaddress", "pydantic.networks", "zoneinfo"})


def _from_text_type(value: Any) -> Any:
    """Convert what is made from a text back to it, like an address."""
    if isinstance(value, re.Pattern):
        return _pattern(value)
    return str(value) if type(value).__module__ in _MADE_FROM_TEXT else _NO


def _pattern(value: re.Pattern[Any]) -> Any:
    """Give a pattern's text with its flags inline, as in (?i)."""
    flags = "".join(c for c in "aimsx" if value.flags & re.RegexFlag[c.upper()])
    if not flags:
        return value.pattern
    prefix = f"(?{flags})"
    if isinstance(value.pattern, bytes):
        return prefix.encode() + value.pattern
    return prefix + value.pattern


def text_of(value: Any) -> str | None:
    """Gives the text as which a path, an address or the like travels; None for any other value."""
    texts = (convert(value) for convert in (_from_path, _from_text_type))
    return next((text for text in texts if type(text) is str), None)


def _from_path(value: Any) -> Any:
    return os.fsdecode(value) if isinstance(value, os.PathLike) else _NO


def _of(*libraries: str) -> Callable[[type], bool]:
    return lambda kind: any(is_from(kind, library) for library in libraries)


def _has(*names: str) -> Callable[[type], bool]:
    return lambda kind: any(hasattr(kind, name) for name in names)


def _below(*bases: type) -> Callable[[type], bool]:
    return lambda kind: issubclass(kind, bases)


_CONVERSIONS: Final[tuple[tuple[Callable[[Any], Any], Callable[[type], bool]], ...]] = (
    (_from_numpy, _of("numpy")),
    (_from_pandas, _of("pandas")),
    (_from_sparse, _of("scipy")),
    (_from_enum, _below(enum.Enum)),
    (_from_struct, _below(msgspec.Struct)),
    (_from_dataclass, dataclasses.is_dataclass),
    (_from_attrs, _has("__attrs_attrs__")),
    (_from_arrow, _of("pyarrow")),
    (_from_polars, _of("polars")),
    (_from_model, _has("model_dump")),
    (_from_namedtuple, _has("_fields")),
    (_from_subclass, _below(*(base for base, _ in _BASES))),
    (_from_abstract, _below(collections.abc.Collection)),
    (_by_method("to_dict"), _has("to_dict")),
    (_from_row, _has("_asdict")),
    (_from_arrow_items, _of("pyarrow")),
    (_from_picture, _of("PIL")),
    (_from_image, _of("PIL")),
    (_from_torch, _of("torch")),
    (_from_memory_file, _has("__next__")),
    (_from_array_method, _has("__array__", "__array_interface__")),
    (_from_buffer, _below(object)),
    (_from_path, _below(os.PathLike)),
    (_from_text_type, _below(object)),
    (_from_tolist, _has("tolist")),
    (_by_method("isoformat"), _has("isoformat")),
)
"""Each conversion, with a test for the classes to whose values it may apply."""


@functools.lru_cache(maxsize=MAX_CLASSES)
def _conversions_for(*kinds: type) -> list[Callable[[Any], Any]]:
    return [convert for convert, may_apply in _CONVERSIONS if any(map(may_apply, kinds))]


def simpler(value: Any) -> Any:
    """Give the Ext or simpler value that stands for a value."""
    if isinstance(value, type):
        raise Unencodable(NO_ENCODING)
    kinds: tuple[Any, Any] = type(value), value.__class__  # they differ for a proxy
    for convert in _conversions_for(*kinds):
        try:
            found = convert(value)
        except Unfaithful:
            raise
        except Exception as e:
            if devices.is_of_device(e):  # a kernel may fail after its tool has returned
                raise
            continue  # user code; the next conversion may do
        if found is not _NO:
            return found
    raise Unencodable(NO_ENCODING)
