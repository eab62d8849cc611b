"""The kinds of pydantic's core schemas, and for which of them a value may be meant."""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.coreschema import (
    Core,
    is_file_check,
    is_pydantics,
)
from snakepit._tools.results import dropped, inputs, masks, sources

if TYPE_CHECKING:
    from collections.abc import Collection

CLASSES: Final = ("model", "dataclass")
UNIONS: Final = ("union", "tagged-union")
# These serialize a value as the schemas inside them do.
WRAPPERS: Final = ("function-before", "function-after", "function-wrap", "nullable", *UNIONS)
UNTYPED: Final = ("any", "function-plain", "is-subclass", "callable")
SEQUENCES: Final = ("list", "set", "frozenset", "deque", "generator")
MAPS: Final = ("dict", "ordered-dict", "frozendict")
CONTAINERS: Final = (*SEQUENCES, *MAPS, "tuple", "named-tuple")
_SCALARS: Final = ("str", "int", "float", "bool", "literal", "enum", "decimal", "uuid")
_SCALARS_AS_TEXT: Final = ("datetime", "date", "time", "timedelta", "bytes", "complex")
_OPAQUE: Final = ("is-instance", "chain", "lax-or-strict", "json-or-python", "custom-error")


def unexpected() -> Exception:
    """Makes the exception at which a union tries its next option."""
    return sys.modules["pydantic_core"].PydanticSerializationUnexpectedValue("")  # type: ignore[no-any-return]


def fitted(kinds: list[Any], others: list[Core], rivals: tuple[Any, ...], value: Any) -> Any:
    """Gives an instance of one of the classes, unless one of the other options is for the value.

    An instance of a rival is for another option of a union further out, as in list[A] | list[B].
    """
    if type(value) in kinds or value is None:
        return value
    for base in type(value).__mro__:
        if base in kinds:
            dropped.note_for_model(value, base, _extra_sent(value, base))
            return masks.masked_instance(value, base)
        if base in rivals and isinstance(value, tuple(kinds)):
            raise unexpected()  # pydantic would let a base class take it
    if isinstance(value, (*kinds, *rivals)):
        return value
    if others and sources.has_no_fields(value):
        return value
    if any(_is_for(option, value) for option in others):
        return value
    is_map = isinstance(value, Mapping)
    made = inputs.instance_of(value, kinds) if is_map else sources.as_model(value, kinds)
    dropped.note_for_model(value, type(made), getattr(made, "model_extra", None) or ())
    return made


def _extra_sent(value: Any, declared: Any) -> Collection[str]:
    allows_extra = getattr(declared, "model_config", {}).get("extra") == "allow"
    return (value.model_extra or ()) if allows_extra else ()


def _is_for(option: Core, value: Any) -> bool:
    """Reports whether an option that is no class may be meant for a value that may have fields."""
    if is_file_check(option):
        return "$file" in value if isinstance(value, Mapping) else isinstance(value, option["cls"])
    if isinstance(value, Mapping):
        if option["type"] == "json":
            return _is_for(option.get("schema", {"type": "any"}), value)
        return option["type"] in (*MAPS, "counter", "typed-dict", "any", *_OPAQUE)
    if option["type"] == "typed-dict":
        return True
    if option["type"] in CONTAINERS and not isinstance(value, Iterable):
        return False
    if is_pydantics(type(value)) or dataclasses.is_dataclass(value):
        return option["type"] in _OPAQUE
    return option["type"] not in _SCALARS + _SCALARS_AS_TEXT
