"""Values on the wire: msgpack with the extension types of proto/VALUES.md.

``encode`` replaces a value that it can't encode by a marker, and never fails. ``decode`` never runs
code that the data names.
"""

from __future__ import annotations

import struct
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit._values.build import ArgumentBuilder, Builder, DumpModel, is_plain
from snakepit._values.codes import DecodeError, Marker, encoder
from snakepit._values.convert import LARGE, buffer_parts
from snakepit._values.exact import SCALARS
from snakepit._values.inplace import decode_views
from snakepit._values.quoted import Quoted, find_quoted
from snakepit._values.read import decoder

if TYPE_CHECKING:
    from collections.abc import Container

__all__ = [
    "DecodeError",
    "DumpModel",
    "Marker",
    "Parts",
    "Quoted",
    "decode",
    "encode",
    "encode_parts",
    "encode_plain",
    "find_quoted",
    "joined",
]


def encode(
    value: object,
    *,
    strict: bool = False,
    reprs: bool = False,
    tables: bool = False,
    dump_model: DumpModel = None,
    arguments: bool = False,
) -> bytes:
    """Encode a value.

    Args:
        value: Any value. proto/VALUES.md has the encoding of each type.
        strict: Raise where a marker would be written.
        reprs: Give markers a repr, cut and redacted.
        tables: Write data frames as tables. Without it they become maps, for readers that don't
            know tables.
        dump_model: Serializes pydantic's models and dataclasses, in place of the usual way.
        arguments: A client sends the value, so sets are sorted and photos turned upright.

    Raises:
        InvalidResultError: Only with ``strict``; the error has the path.
    """
    try:
        if type(value) in SCALARS or is_plain(value, 0):
            return encoder.encode(value)
    except (OverflowError, UnicodeEncodeError, RuntimeError):
        pass  # a big int, a lone surrogate, or a dict that another thread changed
    kind = ArgumentBuilder if arguments else Builder
    builder = kind(strict=strict, reprs=reprs, tables=tables, dump_model=dump_model)
    return encoder.encode(builder.build(value))


def encode_plain(value: object) -> bytes | None:
    """Encode a value of which is_plain is known to be true; None if it needs encode after all."""
    try:
        return encoder.encode(value)
    except (OverflowError, UnicodeEncodeError, RuntimeError, TypeError):
        return None


Parts = bytes | tuple[bytes, bytes | memoryview]
"""An encoded value, whole or as a head and the value's own memory."""


_BUFFERS: Final = (bytes, memoryview)


def encode_parts(value: Any, strict: bool, tables: bool, dump_model: DumpModel = None) -> Parts:
    """Encode as encode does, but without a copy of large bytes or a large array."""
    kind = type(value)
    if kind is bytes and len(value) < LARGE:
        return encoder.encode(value)
    if kind in _BUFFERS or kind.__name__ == "ndarray":
        parts = buffer_parts(value)
        if parts is not None:
            return parts
    return encode(value, strict=strict, tables=tables, dump_model=dump_model)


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
