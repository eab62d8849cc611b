"""Writes a result that has only msgpack's own types as JSON, which spares the host a conversion."""

from __future__ import annotations

from typing import Any, Final

import msgspec
import ormsgpack

from snakepit._values.write import RUNS_NO_PYTHON

_encode: Final = msgspec.json.Encoder().encode
_FILE_HEAD: Final = b"\x82\xa5$file"


def plain_json(value: Any) -> bytes | None:
    """Gives the JSON of a text, or of plain lists and dicts; None if the host has to write it."""
    kind = type(value)
    if kind is not str and kind is not list and kind is not dict:
        return None
    try:
        packed = b"" if kind is str else ormsgpack.packb(value, None, RUNS_NO_PYTHON)
        if packed.startswith(_FILE_HEAD):
            return None
        text = _encode(value)
    except (TypeError, UnicodeEncodeError):  # ormsgpack's error is a TypeError
        return None
    # msgspec writes NaN and the infinities as null. In msgpack they begin with these bytes.
    may_have_nan = (b"\xcb\x7f" in packed or b"\xcb\xff" in packed) and b"null" in text
    return None if may_have_nan else text
