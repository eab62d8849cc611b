"""Finds the texts in a payload that stand for numbers and bools: see proto/VALUES.md."""

from __future__ import annotations

import contextlib
import re
from typing import Any, Final, TypeAlias

Quoted: TypeAlias = dict[str, bool | int | float]
"""What each quoted text stands for."""

# The length and the first character count too: a float32 that travels as a double ends in zeros.
_HEAD: Final = re.compile(rb"\xdb\x00\x00\x00([\x01-\xff])(?=[-+.0-9tfNI])")


def quoted_in(payload: bytes | memoryview) -> Quoted:
    """Lists the texts that a payload has in the quoted form."""
    found: Quoted = {}
    for head in _HEAD.finditer(payload):
        with contextlib.suppress(ValueError):  # its sender writes every text as str 32
            text = str(payload[head.end() : head.end() + ord(head[1])], "ascii")
            found[text] = _spelled(text)
    return found


def unquoted(value: Any, quoted: Quoted) -> Any:
    """Copies a decoded value, with the numbers in the places of their quoted texts."""
    kind = type(value)
    if kind is dict:
        return {key: unquoted(item, quoted) for key, item in value.items()}
    if kind in (list, tuple):
        return kind(unquoted(item, quoted) for item in value)
    return quoted.get(value, value) if kind is str else value


def _spelled(text: str) -> bool | int | float:
    if text in ("true", "false"):
        return text == "true"
    is_whole = text != "-0" and text.lstrip("+-").isdigit()
    return int(text) if is_whole else float(text)
