"""What a result's own class hides of the fields that another class declares.

pydantic serializes by the declared class alone. It would send a field that a subclass excludes, and
skip the serializer with which the subclass masks one.
"""

from __future__ import annotations

import copy
import functools
import inspect
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.hints.coreschema import has_own_dump, is_pydantics
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, serializers_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

_ABSENT: Final = object()


def read(value: Any, names: Iterable[str]) -> dict[str, Any]:
    """Gives those of the named attributes that a value has."""
    found = {name: getattr(value, name, _ABSENT) for name in names}
    # A field may have the name of a method, such as copy or count.
    return {n: v for n, v in found.items() if v is not _ABSENT and not inspect.isroutine(v)}


def masked_fields(value: Any, given: dict[str, Any]) -> dict[str, Any]:
    """Gives fields that were read from a value's attributes as its own class would send them."""
    kind: Any = type(value)
    if not is_pydantics(kind):
        return given
    special = given.keys() & fields_of(kind) if has_own_dump(kind) else _special(kind, object)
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
        if serializers_of(declared, name):
            msg = f"{kind.__name__} and {declared.__name__} serialize `{name}` in different ways"
            raise Misfit(msg)
    return with_only(value, shown, special)


def with_only(value: Any, shown: dict[str, Any], names: Collection[str]) -> Any:
    """Copies an instance. Of the named fields, the copy has only the shown values."""
    made = copy.copy(value)
    for name in vars(made).keys() & names:
        if name in shown:
            vars(made)[name] = shown[name]
        else:
            vars(made).pop(name, None)
    return made


def _own_dump(value: Any) -> Any:
    return type(value).__pydantic_serializer__.to_python(value, by_alias=False, warnings=False)


def _picked(dumped: Any, names: Collection[str]) -> dict[str, Any]:
    return {n: dumped[n] for n in names if n in dumped} if isinstance(dumped, dict) else {}


@functools.lru_cache(maxsize=MAX_CLASSES)
def _special(kind: Any, declared: Any) -> frozenset[str]:
    """Gives the fields that a class excludes or serializes otherwise than the declared class.

    With object as the declared class, they are all that it excludes or has a serializer for.
    """
    names = set(fields_of(kind))
    if declared is not object:
        names &= fields_of(declared).keys()
    return frozenset(n for n in names if _treatment(kind, n) not in (_treatment(declared, n), []))


def _treatment(kind: Any, name: str) -> list[Any]:
    field = fields_of(kind).get(name)
    exclusions = [getattr(field, "exclude", None), getattr(field, "exclude_if", None)]
    return [*filter(None, exclusions), *serializers_of(kind, name)]
