"""Gives old objects the new fields of a dataclass, a pydantic model or a class of attrs."""

from __future__ import annotations

import copy
import dataclasses
import inspect
import pickle
from types import MemberDescriptorType
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Collection


def of(kind: Any) -> dict[str, Callable[[Any], object] | None]:
    """Gives the fields of a class, each with what makes its default for an object, or None.

    The private attributes of a pydantic model count as fields.
    """
    described = getattr(kind, "__pydantic_fields__", {})  # its dataclasses have these too
    if dataclasses.is_dataclass(kind):
        plain = {field.name: _of_dataclass(field) for field in dataclasses.fields(kind)}
        return plain | {name: _of_pydantic(described[name]) for name in plain if name in described}
    if hasattr(kind, "__attrs_attrs__"):
        return {field.name: _of_attrs(field) for field in kind.__attrs_attrs__}
    if hasattr(kind, "__pydantic_validator__"):
        models = getattr(kind, "model_fields", {})
        public = {name: _of_pydantic(field) for name, field in models.items()}
        return public | {name: _of_private(given) for name, given in _private_of(kind).items()}
    if is_old_model(kind):
        public = {name: _of_old_pydantic(field) for name, field in kind.__fields__.items()}
        private = kind.__private_attributes__
        return public | {name: _of_private(given) for name, given in private.items()}
    return {}


def is_validated(kind: object) -> bool:
    """Tells a model or a dataclass of pydantic, whose constructor ignores unknown names."""
    return hasattr(kind, "__pydantic_validator__") or is_old_model(kind)


def is_old_model(kind: object) -> bool:
    """Tells a model of pydantic's version 1."""
    is_new = hasattr(kind, "__pydantic_validator__")
    return not is_new and hasattr(kind, "__fields_set__") and hasattr(kind, "__config__")


def slots_of(kind: type) -> dict[str, Any]:
    """Gives the descriptors of a class's slots by their names."""
    owners = [owner for owner in reversed(kind.__mro__) if vars(owner).get("__slots__")]
    found = {name: value for owner in owners for name, value in vars(owner).items()}
    return {name: value for name, value in found.items() if type(value) is MemberDescriptorType}


def origin_of(kind: type) -> type:
    """Gives Page for pydantic's Page[str], and any other class itself."""
    generic = vars(kind).get("__pydantic_generic_metadata__")
    return generic["origin"] if generic and generic["origin"] else kind


class Change:
    """The fields that a class has gained and lost."""

    def __init__(
        self, kind: type, old: Collection[str], old_slots: Collection[str], *, is_chosen: bool
    ) -> None:
        """With is_chosen, a migration sees to the fields, and no object is refused."""
        new = of(kind)
        self.gained = {name: default for name, default in new.items() if name not in old}
        slots = slots_of(kind)
        self.new_slots = {name: slot for name, slot in slots.items() if name not in old_slots}
        if old_slots:  # without them, the checkpoint may be too old to list any
            self.gained |= dict.fromkeys(name for name in self.new_slots if name not in new)
        self._order = list(new)
        self._lost = [name for name in old if name not in new]
        self._had_fields = bool(old)
        self._is_chosen = is_chosen

    def apply(self, value: object) -> None:
        """Sets the fields that an old object lacks.

        Raises:
            UnpicklingError: a field may have been renamed, or has no default.
        """
        attributes = getattr(value, "__dict__", {})
        for name in self.new_slots.keys() & attributes.keys():  # the slot hides what pickle has set
            self.new_slots[name].__set__(value, attributes.pop(name))
        for name, default in self.gained.items():
            is_set = _take_extra(value, name) or _has_own(value, name)
            # Of a class without fields, nobody knows which attributes are gone.
            can_fill = is_set or (default is not None and self._had_fields)
            if not self._is_chosen and (self._lost or not can_fill):
                raise _refusal(origin_of(type(value)), name, self._lost)
            if not is_set and default is not None:
                _set(value, name, default(value))
        for name in self._order:  # pydantic dumps the fields in the order of this dict
            if name in attributes:
                attributes[name] = attributes.pop(name)


def _private_of(kind: type) -> dict[str, Any]:
    is_model = hasattr(kind, "__pydantic_private__")
    return getattr(kind, "__private_attributes__", {}) if is_model else {}


def _set(value: Any, name: str, default: object) -> None:
    if name in _private_of(type(value)):
        known = value.__pydantic_private__ or {}
        object.__setattr__(value, "__pydantic_private__", {**known, name: default})
    else:
        object.__setattr__(value, name, default)


def _take_extra(value: Any, name: str) -> bool:
    """Makes a field of what a pydantic model had as an extra."""
    extras = getattr(value, "__pydantic_extra__", None) or {}
    if name not in extras:
        return False
    vars(value)[name] = extras.pop(name)
    return True


def _has_own(value: Any, name: str) -> bool:
    if name in _private_of(type(value)):
        return name in (value.__pydantic_private__ or {})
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
        "and keeps the old attributes unless the class has slots"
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


def _of_old_pydantic(field: Any) -> Callable[[Any], object] | None:
    return None if field.required or field.validate_always else lambda _: field.get_default()


def _of_private(attribute: Any) -> Callable[[Any], object] | None:
    factory = attribute.default_factory
    if getattr(attribute, "default_factory_takes_validated_data", False):
        return lambda model: factory(vars(model) | (model.__pydantic_private__ or {}))
    if factory is not None:
        return lambda _: factory()
    is_required = type(attribute.default).__name__ in ("PydanticUndefinedType", "UndefinedType")
    return None if is_required else lambda _: copy.deepcopy(attribute.default)
