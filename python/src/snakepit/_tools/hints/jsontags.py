"""Explains a value in a map's place that a JSON caller may have meant as a map."""

from __future__ import annotations

from typing import Final

_TAGS: Final = {
    **{name: name for name in ("set", "frozenset", "tuple", "bytes", "complex")},
    **{name: name for name in ("datetime", "date", "time", "timedelta")},
    "Decimal": "decimal",
    "UUID": "uuid",
    "ndarray": "array",
    "Table": "arrow",
    "Ext": "ext",
}
"""The tags of proto/VALUES.md, by the name of the class that each becomes."""


def tag_advice(value: object) -> str:
    """Gives the end of a message; empty if no tag makes such a value."""
    kind = type(value).__name__
    tag = _TAGS.get(kind)
    if tag is None:
        return ""
    return (
        f' (in JSON, {{"${tag}": …}} is the tag for a {kind}; '
        f'write a map with that key as {{"$map": [["${tag}", …]]}})'
    )
