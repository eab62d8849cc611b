"""Mends the dump of a pydantic model, which has only the base's storage of a subclass of dict.

The same goes for list, tuple and the sets. Such a container is put back into the dump, so that it
travels as it does outside a model.
"""

from __future__ import annotations

import dataclasses
import functools
import importlib
from typing import Any, Final

from snakepit._values.contents import Unfaithful, entries_of, is_sparse, items_of
from snakepit._values.exact import SCALARS

_BASES: Final = (dict, list, tuple, set, frozenset)


def is_model(value: object) -> bool:
    """Reports whether a value is an instance of pydantic's BaseModel."""
    return hasattr(type(value), "__pydantic_root_model__")


def with_contents(value: Any, dump: Any) -> Any:
    """Gives the dump of a value with the containers that pydantic has misread put back."""
    base = type(dump)
    if base not in _BASES:
        return dump
    if is_model(value) and value.__pydantic_root_model__:
        return with_contents(value.root, dump)
    if not isinstance(value, base):
        return _with_entries(_fields(value), dump) if base is dict else dump
    if type(value) is not base and _differs_from_storage(value, base):
        return value if _is_default_dump(value, dump) else dump
    if base is dict:
        return _with_entries(value, dump)
    if base in (set, frozenset) or len(value) != len(dump) or SCALARS.issuperset(map(type, dump)):
        return dump
    return base(map(with_contents, value, dump))


def _with_entries(entries: dict[Any, Any], dump: dict[Any, Any]) -> dict[Any, Any]:
    if SCALARS.issuperset(map(type, dump.values())):
        return dump
    return {key: with_contents(dict.get(entries, key), item) for key, item in dump.items()}


def _fields(value: Any) -> dict[str, Any]:
    """Gives the fields of a model or a dataclass by their keys in a dump."""
    if dataclasses.is_dataclass(value):
        return {f.name: getattr(value, f.name, None) for f in dataclasses.fields(value)}
    if not is_model(value):
        return {}
    fields: dict[str, Any] = vars(value) | (value.__pydantic_extra__ or {})
    if not value.model_config.get("serialize_by_alias"):
        return fields
    known = type(value).model_fields
    return {getattr(known.get(n), "serialization_alias", None) or n: v for n, v in fields.items()}


def _differs_from_storage(value: Any, base: type[Any]) -> bool:
    """Reports whether a container's own methods give something else than those of its base."""
    if is_sparse(value):
        return True
    try:
        if base is dict:
            own = [part for pair in entries_of(value).items() for part in pair]
            stored = [part for pair in dict.items(value) for part in pair]
        else:
            own = items_of(value, base)
            stored = list(base.__iter__(value))
    except Unfaithful:
        return True
    return list(map(id, own)) != list(map(id, stored))


def _is_default_dump(value: Any, dump: Any) -> bool:
    """Tells pydantic's own dump from what a serializer of the model has made, which stays."""
    try:
        return bool(_any_adapter().dump_python(value) == dump)
    except (TypeError, ValueError):  # a serializer has made arrays, which == doesn't compare
        return False


@functools.cache
def _any_adapter() -> Any:
    return importlib.import_module("pydantic").TypeAdapter(Any)
