"""Gives old objects the new fields of a dataclass, a pydantic model or a class of attrs."""

from __future__ import annotations

import copy
import dataclasses
import inspect
import pickle
from types import MemberDescriptorType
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
        return {field.name: _of_attrs(field) for field in kind.__attrs_attrs__}
    if hasattr(kind, "__pydantic_validator__"):
        models = getattr(kind, "model_fields", {})
        return {name: _of_pydantic(field) for name, field in models.items()}
    return {}


def private_of(kind: type) -> dict[str, Any]:
    """Gives the private attributes of a pydantic model."""
    is_model = hasattr(kind, "__pydantic_private__")
    return getattr(kind, "__private_attributes__", {}) if is_model else {}


def add_new(value: Any, old: list[str], *, is_chosen: bool) -> None:
    """Sets the fields that an object's class has gained.

    Raises:
        UnpicklingError: a field may have been renamed or has no default, and is_chosen is false.
    """
    new = of(type(value))
    gone = [name for name in old if name not in new]
    for name in (name for name in new if name not in old):
        default = new[name]
        is_set = _take_extra(value, name) or _has_own(value, name)
        # Of a class without fields, nobody knows which attributes are gone.
        can_fill = is_set or (default is not None and bool(old))
        if not is_chosen and (gone or not can_fill):
            raise _refusal(type(value), name, gone)
        if not is_set and default is not None:
            object.__setattr__(value, name, default(value))
    _add_private(value)


def _add_private(model: Any) -> None:
    for name, attribute in private_of(type(model)).items():
        known = model.__pydantic_private__ or {}
        if name in known:
            continue
        factory = attribute.default_factory
        default = copy.deepcopy(attribute.default) if factory is None else factory()
        if type(default).__name__ != "PydanticUndefinedType":
            object.__setattr__(model, "__pydantic_private__", {**known, name: default})


def _take_extra(value: Any, name: str) -> bool:
    """Makes a field of what a pydantic model had as an extra."""
    extras = getattr(value, "__pydantic_extra__", None) or {}
    if name not in extras:
        return False
    vars(value)[name] = extras.pop(name)
    return True


def _has_own(value: object, name: str) -> bool:
    if type(inspect.getattr_static(type(value), name, None)) is MemberDescriptorType:
        return hasattr(value, name)
    return name in getattr(value, "__dict__", {})


def _refusal(kind: type, added: str, gone: list[str]) -> pickle.UnpicklingError:
    change = f"gained the field {added}, for which its old objects have no value"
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


def _of_attrs(field: Any) -> Callable[[Any], object] | None:
    given, convert = field.default, field.converter or (lambda raw: raw)

    def default(value: object) -> object:
        if not hasattr(given, "takes_self"):
            return convert(given)
        return convert(given.factory(value) if given.takes_self else given.factory())

    needs_more = hasattr(convert, "takes_field")  # an attrs.Converter
    return None if needs_more or type(given).__name__ == "_Nothing" else default


def _of_pydantic(field: Any) -> Callable[[Any], object] | None:
    def default(model: object) -> object:
        if getattr(field, "default_factory_takes_validated_data", False):
            return field.default_factory(vars(model))
        return field.get_default(call_default_factory=True)

    return None if field.is_required() or field.validate_default else default
