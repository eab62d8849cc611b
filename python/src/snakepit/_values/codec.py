"""The payloads' codecs: msgpack, and JSON for gRPC callers that ask for it."""

from __future__ import annotations

import base64
import math
import struct
from typing import TYPE_CHECKING, Any, Final, Protocol

import msgspec
from typing_extensions import override

from snakepit import _values, errors
from snakepit._values import codes
from snakepit._values.convert import LARGE
from snakepit._values.snapshot import Origin

if TYPE_CHECKING:
    from collections.abc import Container, Sequence


_MAX_INT_BITS: Final = 14_000
"""Python writes ints of at most 4300 digits."""
_EXT32: Final = 0xC9
_FIXARRAY: Final = 0x90
JSON_TEXT_HEAD: Final = struct.Struct(">BIB")
_FORMS_HEAD: Final = struct.Struct(">BIBB")
"""The head of the extension FORMS, and that of the array in it."""
_split_pair: Final = msgspec.msgpack.Decoder(tuple[msgspec.Raw, msgspec.Raw]).decode


class Codec(Protocol):
    """Turns values into payloads and back."""

    takes_json: bool
    """The caller reads only JSON, so a whole result or chunk may be the extension JSON_TEXT."""
    keeps_both: bool
    """Readers of every kind get the payload, so it needs both_forms where the two forms differ."""

    def decode(self, data: bytes | memoryview, views: Container[str] | None = None) -> Any:
        """Decodes a payload; with Tool.views its buffers stay in data, where the codec can.

        Raises:
            InvalidArgumentsError: the payload isn't a value.
        """
        ...

    def encode(self, value: object, *, strict: bool) -> bytes:
        """Encodes a value; ``strict`` raises InvalidResultError instead of writing a marker."""
        ...

    def encode_parts(
        self,
        value: object,
        *,
        strict: bool,
        dump_model: _values.DumpModel = None,
        origin: Origin = Origin.SHARED,
    ) -> _values.Parts:
        """Encodes as encode does, without a copy of a large buffer where it can."""
        ...

    def join(self, chunks: Sequence[bytes]) -> bytes:
        """Joins encoded values into one encoded list."""
        ...


class _Msgpack:
    keeps_both = False

    def __init__(self, *, tables: bool, takes_json: bool = False) -> None:
        self._tables = tables
        self.takes_json = takes_json

    def decode(self, data: bytes | memoryview, views: Container[str] | None = None) -> Any:
        try:
            return _values.decode(data, views)
        except _values.DecodeError as e:
            raise errors.InvalidArgumentsError(str(e), path="$") from None

    def encode(self, value: object, *, strict: bool) -> bytes:
        return _values.encode(value, strict=strict, tables=self._tables)

    def encode_parts(
        self,
        value: object,
        *,
        strict: bool,
        dump_model: _values.DumpModel = None,
        origin: Origin = Origin.SHARED,
    ) -> _values.Parts:
        return _values.encode_parts(value, strict, self._tables, dump_model, origin)

    def join(self, chunks: Sequence[bytes]) -> bytes:
        count = len(chunks)
        if count < 16:
            head = bytes((0x90 | count,))
        elif count < 1 << 16:
            head = b"\xdc" + count.to_bytes(2)
        else:
            head = b"\xdd" + count.to_bytes(4)
        return head + b"".join(chunks)


class _Kept(_Msgpack):
    keeps_both = True

    @override
    def join(self, chunks: Sequence[bytes]) -> bytes:
        forms = [forms_of(chunk) for chunk in chunks]
        own = super().join([own for own, _ in forms])
        if all(own is declared for own, declared in forms):
            return _values.joined(for_every_reader(own))
        return both_forms(own, super().join([declared for _, declared in forms]))


def as_json_text(text: bytes) -> _values.Parts:
    """Wraps a result that is JSON already, for a codec with takes_json."""
    head = JSON_TEXT_HEAD.pack(_EXT32, len(text), codes.JSON_TEXT)
    return (head, text) if len(text) >= LARGE else head + text


def both_forms(own: bytes, declared: bytes) -> bytes:
    """Joins a value's own encoding and the one in which its serializers for JSON have run."""
    return b"".join((_forms_head(2, len(own) + len(declared)), own, declared))


def for_every_reader(parts: _values.Parts) -> _values.Parts:
    """Marks a value whose two forms are the same. The host keeps an unmarked value from tokens."""
    if not isinstance(parts, bytes):
        head, memory = parts
        return _forms_head(1, len(head) + memoryview(memory).nbytes) + head, memory
    return _forms_head(1, len(parts)) + parts


def forms_of(payload: bytes) -> tuple[bytes, bytes]:
    """Gives the own and the declared encoding, which are one object if the payload has only one."""
    count = _count_of_forms(payload)
    content = payload[_FORMS_HEAD.size :] if count else payload
    if count < 2:
        return content, content
    own, declared = _split_pair(memoryview(payload)[_FORMS_HEAD.size - 1 :])
    return bytes(own), bytes(declared)


def _forms_head(count: int, size: int) -> bytes:
    return _FORMS_HEAD.pack(_EXT32, size + 1, codes.FORMS, _FIXARRAY + count)


def _count_of_forms(payload: bytes) -> int:
    if len(payload) <= _FORMS_HEAD.size:
        return 0
    kind, _, code, array = _FORMS_HEAD.unpack_from(payload)
    return int(array - _FIXARRAY) if kind == _EXT32 and code == codes.FORMS else 0


class _Json:
    takes_json = False  # its payloads have no extensions
    keeps_both = False

    def decode(self, data: bytes | memoryview, views: Container[str] | None = None) -> Any:
        del views  # JSON has no buffers
        try:
            return msgspec.json.decode(data)
        except (msgspec.DecodeError, RecursionError) as e:
            text = f"bad JSON: {e}"
            raise errors.InvalidArgumentsError(text, path="$") from None

    def encode(self, value: object, *, strict: bool) -> bytes:
        return self.encode_parts(value, strict=strict)

    def encode_parts(
        self,
        value: object,
        *,
        strict: bool,
        dump_model: _values.DumpModel = None,
        origin: Origin = Origin.SHARED,
    ) -> bytes:
        # The round trip through msgpack gives the same values that a msgpack caller gets.
        parts = _values.encode_parts(value, strict, False, dump_model, origin)
        travelled = _values.decode(_values.joined(parts))
        return msgspec.json.encode(_readable(travelled))

    def join(self, chunks: Sequence[bytes]) -> bytes:
        return b"[" + b",".join(chunks) + b"]"


def _readable(value: Any) -> Any:
    """Converts a value to JSON types, as proto/VALUES.md says; not always reversibly."""
    kind = type(value)
    if kind is dict:
        return _readable_dict(value)
    if kind in (list, tuple, set, frozenset):
        return [_readable(v) for v in value]
    if kind is float and not math.isfinite(value):
        if math.isnan(value):
            return "NaN"
        return "Infinity" if value > 0 else "-Infinity"
    if kind is str:
        return value if value.isascii() else _valid(value)
    if kind is int:
        return _huge(value) if value.bit_length() > _MAX_INT_BITS else value
    if isinstance(value, _values.Marker):
        return {"$marker": {"type": value.type, "why": value.why}}
    if isinstance(value, complex):
        return {"real": _readable(value.real), "imag": _readable(value.imag)}
    if isinstance(value, msgspec.msgpack.Ext):
        return {"$ext": [value.code, base64.b64encode(value.data).decode()]}
    if hasattr(value, "total_seconds"):
        return value.total_seconds()
    if kind.__module__ == "pyarrow.lib":
        return {"$arrow": base64.b64encode(bytes(_ext_of(value).data)[1:]).decode()}
    if hasattr(value, "tolist"):  # numpy.bytes_ has this method too
        return _readable(_narrowed(value).tolist())
    return value


def _valid(value: str) -> str:
    """Puts U+FFFD in the place of each byte that isn't UTF-8, as Go does."""
    try:
        data = value.encode("utf-8", "surrogateescape")
    except UnicodeEncodeError:  # a surrogate that stands for no byte
        data = value.encode("utf-8", "surrogatepass")
    return data.decode("utf-8", "replace")


def _narrowed(value: Any) -> Any:
    """Gives numpy's elements a type that Python has too. tolist leaves others as they are."""
    dtype = getattr(value, "dtype", None)
    narrow = {"M": "M8[us]", "m": "m8[us]", "f": "f8", "c": "c16"}.get(getattr(dtype, "kind", ""))
    return value if narrow is None else value.astype(narrow)


def _huge(value: int) -> dict[str, Any]:
    """Writes an int as an extension, since decimal takes time that grows faster than its length."""
    ext = _ext_of(value)
    return {"$ext": [ext.code, base64.b64encode(ext.data).decode()]}


def _ext_of(value: object) -> msgspec.msgpack.Ext:
    """Gives the extension that a value travels as."""
    ext: msgspec.msgpack.Ext = msgspec.msgpack.decode(_values.encode(value))
    return ext


def _readable_dict(value: dict[Any, Any]) -> dict[str, Any]:
    keys = [_key(k) for k in value]
    if None in keys or len(set(keys)) < len(keys):
        # Keys that are no scalars have no text, and 1 has the same one as "1".
        return {"$map": [[_readable(k), _readable(v)] for k, v in value.items()]}
    return dict(zip(keys, map(_readable, value.values()), strict=True))


def _key(key: Any) -> Any:
    """Gives a key's JSON text without quotes; None for a key that is no scalar."""
    plain = _readable(key)
    if type(plain) is str:
        return plain
    return None if type(plain) in (dict, list) else msgspec.json.encode(plain).decode().strip('"')


MSGPACK: Final[Codec] = _Msgpack(tables=False)
TABLES: Final[Codec] = _Msgpack(tables=True)
"""msgpack for callers that read data frames as tables."""
FOR_JSON: Final[Codec] = _Msgpack(tables=False, takes_json=True)
"""msgpack for a host that turns it into JSON."""
KEPT: Final[Codec] = _Kept(tables=True)
"""msgpack for the results that a host keeps for an id or a job."""
JSON: Final[Codec] = _Json()


def codec_of(content_type: str) -> Codec:
    """Finds the codec that a caller names; empty means msgpack.

    Raises:
        InvalidArgumentsError: the content type is unknown.
    """
    match content_type:
        case "" | "application/msgpack":
            return MSGPACK
        case "application/json":
            return JSON
        case _:
            text = f"content type {content_type[:80]!r} isn't known"
            hint = "use application/msgpack or application/json"
            raise errors.InvalidArgumentsError(text, hint=hint)
