"""pydantic's core schemas: trees of dicts from which it makes serializers and JSON Schemas."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, TypeAlias

from snakepit._api.file import File

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

Core: TypeAlias = dict[str, Any]

WITH_FIELDS: Final = ("model-fields", "dataclass-args", "typed-dict")
"""The types of the parts that list the fields of a class."""
WITH_ITEMS: Final = ("list", "tuple", "set", "frozenset", "deque")
_CHILDREN: Final = (
    "schema",
    "items_schema",
    "keys_schema",
    "values_schema",
    "extras_schema",
    "return_schema",
    "arguments_schema",
    "lax_schema",
    "strict_schema",
    "json_schema",
    "python_schema",
    "choices",
    "steps",
    "fields",
    "computed_fields",
    "definitions",
    "serialization",
)


def with_children(schema: Core, change: Callable[[Core], Core]) -> Core:
    """Copies a schema, and changes each schema that is directly inside it."""
    changed = {key: _changed(schema[key], change) for key in _CHILDREN if key in schema}
    return schema | changed


def children(schema: Core) -> list[Core]:
    """Lists the schemas that are directly inside a schema."""
    found: list[Core] = []

    def note(child: Core) -> Core:
        found.append(child)
        return child

    with_children(schema, note)
    return found


def inside(schema: Core) -> Iterator[Core]:
    """Gives a schema, and then the schemas inside it at any depth."""
    yield schema
    for child in children(schema):
        yield from inside(child)


def fields_by_name(holder: Core) -> dict[str, Core]:
    """Gives the fields of a part, which has them as a dict or as a list."""
    listed = holder.get("fields", {})
    return listed if isinstance(listed, dict) else {field["name"]: field for field in listed}


def _changed(part: Any, change: Callable[[Core], Core]) -> Any:
    if isinstance(part, list | tuple):
        return type(part)(_changed(item, change) for item in part)
    if not isinstance(part, dict):
        return part
    if isinstance(part.get("type"), str):
        return change(part)
    return {key: _changed(item, change) for key, item in part.items()}  # by name, or by tag


def with_result_names(schema: Core, *, aliases: bool) -> Core:
    """Copies a schema without the aliases that results don't have.

    Without aliases, only a class that sets serialize_by_alias keeps those of its own fields.
    """

    def renamed(part: Core, *, keeps: bool) -> Core:
        if part["type"] in ("model", "dataclass", "typed-dict"):
            keeps = bool(part.get("config", {}).get("serialize_by_alias"))
        made = with_children(part, lambda child: renamed(child, keeps=keeps))
        if not keeps:
            made.pop("serialization_alias", None)
            made.pop("alias", None)  # of a computed field
        return made

    return schema if aliases else renamed(schema, keeps=False)


def has_own_core_schema(kind: Any) -> bool:
    """Reports whether a class tells pydantic how to check it.

    File doesn't count: the SDK reads it as a record, and its core schema only serves models.
    """
    name = "__get_pydantic_core_schema__"
    owners = (base for base in getattr(kind, "__mro__", ()) if name in vars(base))
    return hasattr(kind, name) and next(owners, None) is not File


def is_encoding(holder: Core) -> bool:
    """Reports whether a validator or a serializer is that of Base64Bytes or its like."""
    function = holder.get("function")
    function = function["function"] if isinstance(function, dict) else function  # a validator's
    return type(getattr(function, "__self__", None)).__name__ == "EncodedBytes"


def is_pydantics(kind: Any) -> bool:
    """Reports whether a class is a model or a dataclass of pydantic."""
    return hasattr(kind, "__pydantic_decorators__") and hasattr(kind, "__pydantic_serializer__")


def is_root_model(kind: Any) -> bool:
    """Reports whether a class is a RootModel."""
    return getattr(kind, "__pydantic_root_model__", False)


def has_own_dump(kind: Any) -> bool:
    """Reports whether the author of a model has overridden model_dump."""
    method = getattr(kind, "model_dump", None) if hasattr(kind, "model_fields") else None
    library = getattr(method, "__module__", "pydantic").partition(".")[0]
    return library not in ("pydantic", "sqlmodel")  # SQLModel passes its arguments on
