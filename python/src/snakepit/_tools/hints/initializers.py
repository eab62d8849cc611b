"""What the __init__ of a dataclass or an attrs class does, and msgspec leaves out.

msgspec sets the fields of such a class itself. It would let a caller fill a field with
``init=False``, and it runs no converter.
"""

from __future__ import annotations

import base64
import dataclasses
from typing import TYPE_CHECKING, Any

from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Iterable


def does_more(kind: Any) -> bool:
    """Reports whether a class has a field that __init__ doesn't take, or one with a converter."""
    if dataclasses.is_dataclass(kind):
        return not all(f.init for f in dataclasses.fields(kind))
    return any(not a.init or a.converter for a in getattr(kind, "__attrs_attrs__", ()))


def without_init(kind: Any) -> list[str]:
    """Names the fields that a dataclass or an attrs class sets itself."""
    is_data = dataclasses.is_dataclass(kind)
    every = dataclasses.fields(kind) if is_data else getattr(kind, "__attrs_attrs__", ())
    return [f.name for f in every if not f.init]


def parameter_names(kind: Any) -> dict[str, str]:
    """Gives the parameter for each field of attrs, which drops a leading underscore."""
    attributes = getattr(kind, "__attrs_attrs__", ())
    return {a.name: getattr(a, "alias", a.name.lstrip("_")) for a in attributes}


def takes(kind: Any, fields: Iterable[str]) -> bool:
    """Reports whether __init__ takes these fields. One that the author wrote may take others."""
    names = parameter_names(kind)
    try:
        read_signature(kind.__init__).bind(None, **{names.get(f, f): None for f in fields})
    except (TypeError, ValueError):
        return False
    return kind.__init__ is not object.__init__


def without_parsers(kind: Any, values: dict[str, Any]) -> dict[str, Any] | None:
    """Runs the converters of attrs, but for those that take only another type than their field's.

    ``datetime.fromisoformat`` is such a parser: the value is a datetime already.

    Returns:
        The values of the fields; None if no converter is a parser, or one needs the instance.
    """
    converted = dict(values)
    has_parser = False
    for a in getattr(kind, "__attrs_attrs__", ()):
        if a.converter is None:
            continue
        if hasattr(a.converter, "takes_self"):
            return None
        if a.name not in values:
            converted |= _converted_default(a)
            continue
        if _decodes(a):
            has_parser = True
            continue
        try:
            converted[a.name] = a.converter(values[a.name])
        except (TypeError, AttributeError):
            has_parser = True
    return converted if has_parser else None


def has_decoder(kind: Any) -> bool:
    """Reports whether a converter would decode bytes, which the SDK has decoded already."""
    return any(map(_decodes, getattr(kind, "__attrs_attrs__", ())))


def _decodes(attribute: Any) -> bool:
    is_decoder = attribute.converter in (base64.b64decode, base64.standard_b64decode)
    return is_decoder and attribute.type in (bytes, "bytes")


def _converted_default(attribute: Any) -> dict[str, Any]:
    default = attribute.default
    if not attribute.init or getattr(default, "takes_self", False):
        return {}
    value = default.factory() if hasattr(default, "takes_self") else default
    return {attribute.name: attribute.converter(value)}
