"""Gives old objects the new fields of a dataclass, a pydantic model or a class of attrs."""

from __future__ import annotations

import dataclasses
import pickle
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable


def of(kind: Any) -> dict[str, Callable[[Any], object] | None]:
    """Gives the fields of a class, each with what makes its default for an object, or None."""
    described = getattr(kind, "__pydantic_fields__", {})  # its dataclasses have these too
    if dataclasses.is_dataclass(kind):
        plain = {field.name: _of_dataclass(field) for field in dataclasses.fields(kind)}
        return plain | {name: _of_pydantic(described[name]) for name in plain if name in described}
    if hasattr(kind, "__attrs_attrs__"):
        return {field.name: _of_attrs(field.default) for field in kind.__attrs_attrs__}
    if hasattr(kind, "__pydantic_validator__"):
        models = getattr(kind, "model_fields", {})
        return {name: _of_pydantic(field) for name, field in models.items()}
    return {}


def add_new(value: Any, old: list[str], *, is_chosen: bool) -> None:
    """Sets the fields that an object's class has gained.

    Raises:
        UnpicklingError: a field may have been renamed or has no default, and is_chosen is false.
    """
    new = of(type(value))
    attributes = getattr(value, "__dict__", {})
    had = old or list(attributes)  # its class had no list of fields
    added = [name for name in new if name not in had and name not in attributes]
    gone = [name for name in had if name not in new and not name.startswith("_")]
    for name in added:
        default = new[name]
        if not is_chosen and (gone or default is None):
            raise _refusal(type(value), name, gone)
        if default is not None:
            object.__setattr__(value, name, default(value))


def _refusal(kind: type, added: str, gone: list[str]) -> pickle.UnpicklingError:
    change = f"gained the field {added}, which has no default"
    if gone:
        change = f"lost the field {gone[0]} and gained {added}"
    renamed = f'{{"{kind.__module__}.{kind.__qualname__}": {kind.__qualname__}}}'
    return pickle.UnpicklingError(
        f"{kind.__qualname__} has {change}; checkpoint.load(renamed={renamed}) accepts that, "
        "and keeps the old attributes"
    )


def _of_dataclass(field: dataclasses.Field[Any]) -> Callable[[Any], object] | None:
    factory = field.default_factory
    if factory is not dataclasses.MISSING:
        return lambda _: factory()
    return None if field.default is dataclasses.MISSING else lambda _: field.default


def _of_attrs(default: Any) -> Callable[[Any], object] | None:
    if type(default).__name__ == "_Nothing":
        return None
    if hasattr(default, "takes_self"):
        return lambda value: default.factory(value) if default.takes_self else default.factory()
    return lambda _: default


def _of_pydantic(field: Any) -> Callable[[Any], object] | None:
    def default(model: object) -> object:
        if getattr(field, "default_factory_takes_validated_data", False):
            return field.default_factory(vars(model))
        return field.get_default(call_default_factory=True)

    return None if field.is_required() else default
