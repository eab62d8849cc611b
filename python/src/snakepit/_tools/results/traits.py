"""Where a class of pydantic has code of its author: validators, serializers, computed fields."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Final, NewType, get_args, get_origin

from snakepit._tools.hints import unaliased
from snakepit._tools.hints.coreschema import (
    Core,
    children,
    is_files_own,
    is_pydantics,
)
from snakepit._tools.hints.models import core_schema_of

if TYPE_CHECKING:
    from collections.abc import Iterator

MAX_CLASSES: Final = 1024  # an adapter may make a class in each call
_LIBRARIES: Final = ("pydantic", "sqlmodel", "sqlalchemy")  # their __init__ changes no value
_SERIALIZERS: Final = ("PlainSerializer", "WrapSerializer")
VALIDATORS: Final = ("BeforeValidator", "AfterValidator", "PlainValidator", "WrapValidator")


def fields_of(kind: Any) -> dict[str, Any]:
    """Gives pydantic's FieldInfo by each field's name; none for a class that isn't pydantic's."""
    return getattr(kind, "model_fields", None) or getattr(kind, "__pydantic_fields__", {})


def serializers_of(kind: Any, name: str) -> list[Any]:
    """Lists the author's functions that decide what is sent for a field."""
    if name not in fields_of(kind):
        return []
    decorators = kind.__pydantic_decorators__
    found = _for_field(decorators.field_serializers, name)
    found += [d.func for d in decorators.model_serializers.values()]
    found += [part.func for part in parts_of(kind, name) if type(part).__name__ in _SERIALIZERS]
    return [getattr(function, "__func__", function) for function in found]  # of a classmethod


def _is_validated(kind: Any, name: str) -> bool:
    decorators = kind.__pydantic_decorators__
    if decorators.model_validators or decorators.root_validators:
        return True
    if _for_field(decorators.field_validators | decorators.validators, name):
        return True
    if _has_secret(kind, name):  # validation is what makes a secret of a text
        return True
    return any(type(part).__name__ in VALIDATORS for part in parts_of(kind, name))


def _has_secret(kind: Any, name: str) -> bool:
    return any(hasattr(part, "get_secret_value") for part in parts_of(kind, name))


def validates_whole_input(kind: Any) -> bool:
    """Reports whether a class has a validator that gets its input before the fields are read."""
    decorators = getattr(kind, "__pydantic_decorators__", None)
    if decorators is None:
        return False
    validators = (decorators.model_validators | decorators.root_validators).values()
    return any(validator.info.mode != "after" for validator in validators)


def has_initializer(kind: Any) -> bool:
    """Reports whether the author has given a class of pydantic an __init__ or a hook after it."""
    if not is_pydantics(kind):
        return False
    names = ("__init__", "model_post_init")
    if not hasattr(kind, "model_fields"):
        return hasattr(kind, "__post_init__")
    modules = (getattr(getattr(kind, name, None), "__module__", "pydantic") for name in names)
    return any(str(module).partition(".")[0] not in _LIBRARIES for module in modules)


def _holds_classes(kind: Any, name: str) -> bool:
    return any(isinstance(part, type) and is_pydantics(part) for part in parts_of(kind, name))


def _for_field(decorators: dict[str, Any], name: str) -> list[Any]:
    return [d.func for d in decorators.values() if {name, "*"} & set(d.info.fields)]


def parts_of(kind: Any, name: str) -> Iterator[Any]:
    """Gives everything inside a field's hint, such as the parts of each Annotated."""
    field = fields_of(kind)[name]
    left = [field.annotation, *field.metadata]
    aliases: list[Any] = []  # one may refer to itself
    while left:
        part = left.pop()
        yield part
        left += get_args(part)
        left += [part.__supertype__] if isinstance(part, NewType) else []
        alias = get_origin(part) or part
        if type(alias).__name__ == "TypeAliasType" and alias not in aliases:
            aliases.append(alias)
            left.append(unaliased(part))


class Traits:
    """What one class says of its own fields."""

    def __init__(self, kind: Any) -> None:
        self.has_code = _has_code(core_schema_of(kind))
        """The class, or one inside it, may send another thing than it was given."""
        self.fields = fields_of(kind)
        has_init = has_initializer(kind)
        self.validated = {name for name in self.fields if has_init or _is_validated(kind, name)}
        """The fields that the author's code may change when an instance is made."""
        self.nested = {name for name in self.fields if _holds_classes(kind, name)}
        """The fields in which there are further classes of pydantic."""
        decorators = getattr(kind, "__pydantic_decorators__", None)
        computed = getattr(decorators, "computed_fields", {})
        self.has_own_form = bool(getattr(decorators, "model_serializers", None))
        aliases = {n: f.serialization_alias for n, f in self.fields.items() if not f.exclude}
        aliases |= {name: field.info.alias for name, field in computed.items()}
        self.aliases = aliases
        """The alias of each field that is sent, or None."""
        self.sent = {alias: name for name, alias in aliases.items() if alias}
        """The names of the fields, by the keys that a dump may have."""
        self.sent |= {name: name for name in aliases}


@functools.lru_cache(maxsize=MAX_CLASSES)
def traits_of(kind: Any) -> Traits:
    """Gives the Traits of a class that pydantic knows."""
    return Traits(kind)


def _has_code(schema: Core) -> bool:
    if is_files_own(schema):
        return False
    if schema["type"].startswith("function-") or schema["type"] == "computed-field":
        return True
    if schema.get("serialization_alias") or schema.get("serialization_exclude"):
        return True
    if schema["type"] in ("model", "dataclass") and has_initializer(schema["cls"]):
        return True
    if schema.get("config", {}).get("ser_json_bytes", "utf8") != "utf8":
        return True
    fields = schema["fields"].values() if schema["type"] == "model-fields" else ()
    if fields and all(field["schema"]["type"] == "default" for field in fields):
        return True  # it would make a record of defaults of any dict
    return any(map(_has_code, children(schema)))
