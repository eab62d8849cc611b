"""What a result's own class hides of the fields that another class declares.

pydantic serializes by the declared class alone. It would send a field that a subclass excludes, and
skip the serializer with which the subclass masks one.
"""

from __future__ import annotations

import copy
import functools
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.hints.coreschema import has_own_dump

if TYPE_CHECKING:
    from collections.abc import Collection

_MAX_CLASSES: Final = 1024  # an adapter may make a class in each call
_SERIALIZERS: Final = ("PlainSerializer", "WrapSerializer")


def is_pydantics(kind: type) -> bool:
    """Reports whether a class is a model or a dataclass of pydantic."""
    return hasattr(kind, "__pydantic_serializer__")


def masked_fields(value: Any, given: dict[str, Any]) -> dict[str, Any]:
    """Gives fields that were read from a value's attributes as its own class would send them."""
    kind: Any = type(value)
    if not is_pydantics(kind):
        return given
    special = given.keys() & _fields_of(kind) if has_own_dump(kind) else _special(kind, object)
    if special.isdisjoint(given):
        return given
    shown = value.model_dump() if has_own_dump(kind) else _own_dump(value)
    kept = {name: item for name, item in given.items() if name not in special}
    return kept | _picked(shown, special & given.keys())


def masked_instance(value: Any, declared: Any) -> Any:
    """Gives an instance of a subclass, or a copy of it without what the subclass hides.

    Raises:
        Misfit: each of the two classes has a serializer of its own for a field.
    """
    kind: Any = type(value)
    special = _special(kind, declared) if is_pydantics(kind) else frozenset[str]()
    if not special:
        return value
    shown = _picked(_own_dump(value), special)
    for name in shown:
        if _serializers(declared, name):
            msg = f"{kind.__name__} and {declared.__name__} serialize `{name}` in different ways"
            raise Misfit(msg)
    made = copy.copy(value)
    for name in special:
        if name in shown:
            vars(made)[name] = shown[name]
        else:
            vars(made).pop(name, None)
    return made


def _own_dump(value: Any) -> Any:
    return type(value).__pydantic_serializer__.to_python(value, by_alias=False, warnings=False)


def _picked(dumped: Any, names: Collection[str]) -> dict[str, Any]:
    return {n: dumped[n] for n in names if n in dumped} if isinstance(dumped, dict) else {}


@functools.lru_cache(maxsize=_MAX_CLASSES)
def _special(kind: Any, declared: Any) -> frozenset[str]:
    """Gives the fields that a class excludes or serializes otherwise than the declared class.

    With object as the declared class, they are all that it excludes or has a serializer for.
    """
    names = set(_fields_of(kind))
    if declared is not object:
        names &= _fields_of(declared).keys()
    return frozenset(n for n in names if _treatment(kind, n) not in (_treatment(declared, n), []))


def _treatment(kind: Any, name: str) -> list[Any]:
    field = _fields_of(kind).get(name)
    exclusions = [getattr(field, "exclude", None), getattr(field, "exclude_if", None)]
    return [*filter(None, exclusions), *_serializers(kind, name)]


def _serializers(kind: Any, name: str) -> list[Any]:
    """Lists the author's functions that decide what is sent for a field."""
    field = _fields_of(kind).get(name)
    if field is None:
        return []
    decorators = kind.__pydantic_decorators__
    of_field = (d for d in decorators.field_serializers.values() if {name, "*"} & {*d.info.fields})
    found = [d.func for d in (*of_field, *decorators.model_serializers.values())]
    found += [part.func for part in field.metadata if type(part).__name__ in _SERIALIZERS]
    return [getattr(function, "__func__", function) for function in found]  # of a classmethod


def _fields_of(kind: Any) -> dict[str, Any]:
    return getattr(kind, "model_fields", None) or getattr(kind, "__pydantic_fields__", {})
