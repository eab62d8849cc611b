"""Finds the texts in a payload that stand for numbers and bools: see proto/VALUES.md."""

from __future__ import annotations

import re
from typing import Any, Final, TypeAlias

from msgspec import MsgspecError, Raw
from msgspec.msgpack import Decoder, Ext

from snakepit._values import codes
from snakepit._values.read import decoder, hashable

Quoted: TypeAlias = "bool | int | float | dict[Any, Quoted]"
"""What a text stands for; for a container, the same of its parts by key or index."""

# The length and the first character count too: a float32 that travels as a double ends in zeros.
_HEAD: Final = re.compile(rb"\xdb\x00\x00\x00[\x01-\xff][-+.0-9tfNI]")
_ITEMS: Final = Decoder(list[Raw])
_ENTRIES: Final = Decoder(dict[Any, Raw], ext_hook=decoder.ext_hook)
_PAIRS: Final = Decoder(list[tuple[Any, Raw]], ext_hook=decoder.ext_hook)
_EXT: Final = Decoder(Ext)
_ARRAY_HEADS: Final = frozenset((*range(0x90, 0xA0), 0xDC, 0xDD))
_MAP_HEADS: Final = frozenset((*range(0x80, 0x90), 0xDE, 0xDF))
_EXT_HEADS: Final = frozenset((*range(0xC7, 0xCA), *range(0xD4, 0xD9)))
_SMALL_MAP_HEADS: Final = range(0x80, 0x90)
_BIN_32: Final = 0xC6
_STR_32: Final = 0xDB
_EXT_32: Final = 0xC9
_EXT_32_CODE: Final = slice(5, 6)
_LARGE: Final = 1 << 16


def find_quoted(payload: bytes | memoryview) -> Quoted | None:
    """Gives the quoted values of a payload that has been decoded; None if it has none."""
    try:
        return _find(memoryview(payload))
    except (MsgspecError, RecursionError):
        return None


def _find(data: memoryview) -> Quoted | None:
    is_large = len(data) > _LARGE
    if is_large and _is_buffer(data):
        return None
    # A large map with few entries is split without a search, since its bulk is often a buffer.
    if not is_large or data[0] not in _SMALL_MAP_HEADS:
        head = _HEAD.search(data)
        if head is None:
            return None
        if head.start() == 0:
            return _spelled(decoder.decode(data))
    found = {key: _find(memoryview(part)) for key, part in _parts(data).items()}
    return {key: quoted for key, quoted in found.items() if quoted is not None} or None


def _is_buffer(data: memoryview) -> bool:
    """Reports whether a large value is bytes, text, an array or another extension without parts."""
    if data[0] == _EXT_32:
        return int.from_bytes(data[_EXT_32_CODE], signed=True) not in (codes.TUPLE, codes.MAP)
    return data[0] in (_BIN_32, _STR_32)


def _parts(data: memoryview) -> dict[Any, Raw]:
    """Splits a container without decoding its values; anything else has no parts."""
    if data[0] in _ARRAY_HEADS:
        return dict(enumerate(_ITEMS.decode(data)))
    if data[0] in _MAP_HEADS:
        return _ENTRIES.decode(data)
    if data[0] not in _EXT_HEADS:
        return {}
    ext = _EXT.decode(data)
    if ext.code == codes.TUPLE:
        return dict(enumerate(_ITEMS.decode(ext.data)))
    if ext.code == codes.MAP:
        return {hashable(key): part for key, part in _PAIRS.decode(ext.data)}
    return {}


def _spelled(text: str) -> bool | int | float | None:
    if text in ("true", "false"):
        return text == "true"
    try:
        is_whole = text != "-0" and text.lstrip("+-").isdigit()
        return int(text) if is_whole else float(text)
    except ValueError:  # its sender writes every text as str 32
        return None
