"""Values on the wire: msgpack with the extension types of proto/VALUES.md.

``encode`` replaces a value that it can't encode by a marker, and never fails. ``decode`` never runs
code that the data names.
"""

from __future__ import annotations

import struct
from typing import TYPE_CHECKING, Any, Final

import msgspec
import ormsgpack

from snakepit._values.codes import DecodeError, Marker, encoder
from snakepit._values.convert import LARGE, buffer_parts
from snakepit._values.exact import SCALARS
from snakepit._values.inplace import decode_views
from snakepit._values.read import decoder
from snakepit._values.snapshot import Origin
from snakepit._values.write import RUNS_NO_PYTHON, DumpModel, Writer, with_its_type

if TYPE_CHECKING:
    from collections.abc import Container, Mapping

__all__ = [
    "DecodeError",
    "DumpModel",
    "Marker",
    "Parts",
    "decode",
    "encode",
    "encode_arguments",
    "encode_parts",
    "encode_plain",
    "joined",
]


def encode(
    value: object, *, strict: bool = False, reprs: bool = False, tables: bool = False
) -> bytes:
    """Encode a value.

    Args:
        value: Any value. proto/VALUES.md has the encoding of each type.
        strict: Raise where a marker would be written.
        reprs: Give markers a repr, cut and redacted.
        tables: Write data frames as tables. Without it they become maps, for readers that don't
            know tables.

    Raises:
        InvalidResultError: Only with ``strict``; the error has the path.
    """
    return Writer(strict, tables, reprs=reprs).encode(value)


def encode_arguments(arguments: Mapping[str, object], *, tables: bool = False) -> bytes:
    """Encode a map strictly, in which each value counts as a whole one, and so keeps its type."""
    return Writer(True, tables).encode({k: with_its_type(v) for k, v in arguments.items()})


Parts = bytes | tuple[bytes, bytes | memoryview]
"""An encoded value, whole or as a head and the value's own memory."""


_BUFFERS: Final = (bytes, memoryview)


def encode_parts(
    value: Any,
    strict: bool,
    tables: bool,
    dump_model: DumpModel = None,
    origin: Origin = Origin.SHARED,
) -> Parts:
    """Encode as encode does, but without a copy of large bytes or a large array.

    dump_model serializes pydantic's objects.
    """
    kind = type(value)
    if kind in SCALARS and (plain := encode_plain(value)) is not None:
        return plain
    if kind in _BUFFERS or kind.__name__ == "ndarray":
        parts = buffer_parts(value)
        if parts is not None:
            return parts
    return Writer(strict, tables, dump_model).encode(value, origin)


def encode_plain(value: Any) -> bytes | None:
    """Encode a value that has only msgpack's own types; None for any other, and for large bytes."""
    kind = type(value)
    if kind is bytes and len(value) >= LARGE:
        return None
    try:
        if kind in SCALARS:
            return encoder.encode(value)  # it begins in half of ormsgpack's time
        return ormsgpack.packb(value, None, RUNS_NO_PYTHON)
    except (ormsgpack.MsgpackEncodeError, OverflowError, UnicodeEncodeError):
        return None


def joined(parts: Parts) -> bytes:
    """Give an encoded value whole."""
    return parts if isinstance(parts, bytes) else b"".join(parts)


def decode(data: bytes | bytearray | memoryview, views: Container[str] | None = None) -> Any:
    """Decode a value.

    Args:
        data: The encoded value. With views it must be read-only, and the result refers to it.
        views: If given, data is a tool's arguments, and their buffers aren't copied. It names the
            parameters that take bytes as a memoryview.

    Raises:
        DecodeError: The data isn't exactly one value.
    """
    try:
        return decoder.decode(data) if views is None else decode_views(data, views)
    except RecursionError:
        raise _bad("nested too deep") from None
    except _DECODE_ERRORS as e:
        raise _bad(str(e)) from e


_DECODE_ERRORS: Final = (
    msgspec.MsgspecError,
    ValueError,
    TypeError,
    ArithmeticError,
    OSError,  # from pyarrow
    struct.error,
)


def _bad(what: str) -> DecodeError:
    return DecodeError(f"bad value: {what}")
