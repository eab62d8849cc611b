"""What a result's own class hides of the fields that another class declares.

pydantic serializes by the declared class alone. It would send a field that a subclass excludes, and
skip the serializer with which the subclass masks one.
"""

from __future__ import annotations

import contextvars
import copy
import dataclasses
import functools
import types
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, get_args

import msgspec

from snakepit._tools.hints import Misfit, unaliased
from snakepit._tools.hints.coreschema import has_own_dump, is_pydantics
from snakepit._values.libraries import MAX_CLASSES

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_METHODS: Final = (types.MethodType, types.BuiltinMethodType)

own_dump: Final = contextvars.ContextVar["Callable[[Any], Any]"]("snakepit.own_dump")
"""Serializes a model by its own class and with its fields' names, for the current result."""


def fields_of(kind: Any) -> dict[str, Any]:
    """Gives pydantic's FieldInfo by each field's name; none for a class that isn't pydantic's."""
    return getattr(kind, "__pydantic_fields__", {})


def attributes(value: Any, names: Iterable[str]) -> dict[str, Any]:
    """Gives those of the named attributes that a value has."""
    found = {name: getattr(value, name, msgspec.UNSET) for name in names}
    # A field may have the name of a method, such as copy or count.
    return {n: v for n, v in found.items() if v is not msgspec.UNSET and type(v) not in _METHODS}


def shown_object(value: Any, names: Iterable[str]) -> Any:
    """Gives a model, or a copy in which the named fields are as its own class would send them."""
    kind: Any = type(value)
    hidden = _hidden(kind, object).intersection(names)
    return _with_only(value, own_dump.get()(value), hidden) if hidden else value


def shown_fields(value: Any, names: Iterable[str]) -> dict[str, Any]:
    """Reads the attributes of a model as its own class would send them."""
    return attributes(shown_object(value, names), names)


def unless_on_path(declared: Any, paths: list[list[Any]], value: Any) -> Any:
    """Gives a value, unless an AliasPath leads to a field that a model on its way hides.

    Raises:
        Misfit: one does.
    """
    for first, *rest in () if type(value) is declared else paths:
        part = _step(value, first)
        for key in rest:
            kind: Any = type(part)
            if key in _hidden(kind, object):
                msg = f"an AliasPath reads `{key}`, which {kind.__name__} excludes or masks"
                raise Misfit(msg)
            part = _step(part, key)
    return value


def _step(value: Any, key: Any) -> Any:
    if isinstance(value, Mapping):
        return value.get(key)
    if isinstance(key, str):
        return getattr(value, key, None)
    is_there = isinstance(value, list | tuple) and -len(value) <= key < len(value)
    return value[key] if is_there else None


def shown_instance(declared: Any, value: Any, dump: Callable[[Any], Any]) -> Any:
    """Gives an instance of a subclass, or a copy of it without what the subclass hides.

    Raises:
        Misfit: each of the two classes has a serializer of its own for a field.
    """
    kind: Any = type(value)
    hidden = _hidden(kind, declared)
    if not hidden:
        return value
    made = _with_only(value, dump(value), hidden)
    for name in (name for name in hidden & vars(made).keys() if _serializers(declared).get(name)):
        msg = f"{kind.__name__} and {declared.__name__} serialize `{name}` in different ways"
        raise Misfit(msg)
    return made


def _with_only(value: Any, dumped: Any, hidden: frozenset[str]) -> Any:
    """Copies an instance. Of the hidden fields, the copy has only what its dump has."""
    made = copy.copy(value)
    if not hasattr(made, "__dict__") or dataclasses.is_dataclass(made):  # its class has defaults
        made = types.SimpleNamespace(**attributes(value, fields_of(type(value))))
    for name in hidden:
        if isinstance(dumped, dict) and name in dumped:
            vars(made)[name] = dumped[name]
        else:
            vars(made).pop(name, None)
    return made


@functools.lru_cache(maxsize=MAX_CLASSES)
def _hidden(kind: Any, declared: Any) -> frozenset[str]:
    """Gives the fields that a class excludes or serializes otherwise than the declared class.

    With object as the declared class, they are all that it excludes or has a serializer for.
    """
    if not is_pydantics(kind):
        return frozenset()
    names = set(fields_of(kind))
    if declared is not object:
        names &= fields_of(declared).keys()
    if has_own_dump(kind) and kind.model_dump is not getattr(declared, "model_dump", None):
        return frozenset(names)
    return frozenset(n for n in names if _treatment(kind, n) not in (_treatment(declared, n), []))


def _treatment(kind: Any, name: str) -> list[Any]:
    field = fields_of(kind).get(name)
    exclusions = [getattr(field, "exclude", None), getattr(field, "exclude_if", None)]
    return [*filter(None, exclusions), *_serializers(kind).get(name, ())]


@functools.lru_cache(maxsize=MAX_CLASSES)
def _serializers(kind: Any) -> dict[str, list[Any]]:
    """Gives the functions of the author that serialize each field of a class, or all of them."""
    decorators = getattr(kind, "__pydantic_decorators__", None)
    if decorators is None or not is_pydantics(kind):
        return {}
    whole = [d.func for d in decorators.model_serializers.values()]
    return {
        name: [
            *whole,
            *(
                d.func
                for d in decorators.field_serializers.values()
                if {name, "*"} & {*d.info.fields}
            ),
            *_annotated_serializers((field.annotation, *field.metadata)),
        ]
        for name, field in fields_of(kind).items()
    }


def _annotated_serializers(parts: Iterable[Any], seen: tuple[int, ...] = ()) -> Iterable[Any]:
    for part in parts:
        if type(part).__name__ in ("PlainSerializer", "WrapSerializer"):
            yield part.func
        plain = unaliased(getattr(part, "__supertype__", part))
        if id(plain) not in seen:  # an alias may contain itself
            yield from _annotated_serializers(get_args(plain), (*seen, id(plain)))
