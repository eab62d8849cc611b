"""The kinds of pydantic's core schemas, and for which of them a value may be meant."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.coreschema import Core, is_pydantics, is_root_model
from snakepit._tools.results import masks, sources

if TYPE_CHECKING:
    from collections.abc import Callable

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


def fitted(
    kinds: list[Any],
    others: list[Core],
    rivals: tuple[Any, ...],
    stand_in: Callable[[Any, list[Any]], Any],
    value: Any,
) -> Any:
    """Gives an instance of one of the classes, unless one of the other options is for the value.

    An instance of a rival is for another option of a union further out, as in list[A] | list[B].
    """
    if type(value) in kinds or type(value) in rivals or value is None:
        return value
    for base in type(value).__mro__:
        if base in kinds:
            return masks.masked_instance(value, base)
    if isinstance(value, (*kinds, *rivals)):
        return value
    is_root = any(is_root_model(kind) for kind in kinds)
    if sources.has_no_fields(value) and (others or not is_root):
        return value
    if any(_is_for(option, value) for option in others):
        return value
    return stand_in(value, kinds)


def is_for_another(options: list[Core], value: Any) -> bool:
    """Does what _is_for does, but a container with records is for an option with classes."""
    if any(option["type"] in UNTYPED for option in options):
        return True
    if isinstance(value, Iterator):  # it has no encoding
        return False
    items = value.values() if isinstance(value, Mapping) else value
    is_plain = isinstance(value, Mapping | list | tuple)
    has_records = is_plain and any(is_pydantics(type(item)) for item in items)
    return not has_records and any(_is_for(o, value) for o in options if o["type"] != "none")


def _is_for(option: Core, value: Any) -> bool:
    """Reports whether an option that is no class may be meant for a value that may have fields."""
    if isinstance(value, Mapping):
        return option["type"] in (*MAPS, "typed-dict", *_OPAQUE)
    if option["type"] == "typed-dict":
        return True
    if option["type"] in CONTAINERS and not isinstance(value, Iterable):
        return False
    if is_pydantics(type(value)) or dataclasses.is_dataclass(value):
        return option["type"] in _OPAQUE
    return option["type"] not in _SCALARS + _SCALARS_AS_TEXT
