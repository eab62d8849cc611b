"""Prepares the input of a pydantic model that has an __init__ of its own, as a SQLModel has.

That method validates by the class's original schema, and not by the rewritten one. The original
would take base64 for the bytes of its text.
"""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any

from snakepit._tools.hints import engine
from snakepit._tools.hints.compiler import alias_paths
from snakepit._tools.hints.coreschema import (
    WITH_FIELDS,
    WITH_ITEMS,
    Core,
    children,
    fields_by_name,
    inside,
    is_encoding,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping


def with_own_init(model: Core, readers: Mapping[str, Callable[[Any], Any]]) -> Core:
    """Reads the forms of JSON before a model's own __init__.

    Args:
        model: its rewritten schema.
        readers: what reads such a form, for each type of schema that has one.
    """
    original = model["cls"].__pydantic_core_schema__
    if not any(part["type"] in readers or _has_aliases(part) for part in inside(original)):
        return model
    read = functools.partial(_Forms(original, readers).read, original)
    return engine.before(engine.refusing(read), model)


def _has_aliases(part: Core) -> bool:
    return part["type"] in WITH_FIELDS and any(map(alias_paths, fields_by_name(part).values()))


class _Forms:
    """Follows a value through one class's schema, and leaves whatever doesn't fit to pydantic."""

    def __init__(self, whole: Core, readers: Mapping[str, Callable[[Any], Any]]) -> None:
        self._definitions = {part["ref"]: part for part in inside(whole) if "ref" in part}
        self._readers = readers

    def read(self, schema: Core, value: Any) -> Any:
        kind = schema["type"]
        if kind == "json" or is_encoding(schema):
            return value
        if kind in self._readers:
            return self._readers[kind](value)
        if kind == "definition-ref":
            return self.read(self._definitions[schema["schema_ref"]], value)
        if kind in WITH_FIELDS:
            return self._fields(fields_by_name(schema), value) if type(value) is dict else value
        if kind in WITH_ITEMS:
            return self._items(schema.get("items_schema", engine.ANY), value)
        if kind == "dict" and type(value) is dict:
            entry = schema.get("values_schema", engine.ANY)
            return {key: self.read(entry, item) for key, item in value.items()}
        if kind == "union" and not any(part["type"] == "str" for part in inside(schema)):
            return functools.reduce(lambda v, option: self.read(option, v), children(schema), value)
        return self.read(schema["schema"], value) if "schema" in schema else value

    def _items(self, item: Core | list[Core], value: Any) -> Any:
        places = item if isinstance(item, list) else [item]
        if type(value) not in (list, tuple) or not places:
            return value
        last = len(places) - 1
        return type(value)(self.read(places[min(i, last)], part) for i, part in enumerate(value))

    def _fields(self, fields: dict[str, Core], value: dict[Any, Any]) -> dict[Any, Any]:
        made = value.copy()
        taken = {path[0] for field in fields.values() for path in alias_paths(field)}
        for name, field in fields.items():
            keys = [path[0] for path in alias_paths(field) if not path[1:]] or [name]
            if name in made and name not in taken and made.keys().isdisjoint(keys):
                made[keys[0]] = made.pop(name)
            made |= {key: self.read(field["schema"], made[key]) for key in keys if key in made}
        return made
