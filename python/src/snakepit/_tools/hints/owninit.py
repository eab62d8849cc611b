"""Prepares the input of a pydantic model that has an __init__ of its own, as a SQLModel has.

That method validates by the class's original schema, and not by the rewritten one. The original
would take base64 for the bytes of its text.
"""

from __future__ import annotations

import collections
import contextlib
import functools
from typing import TYPE_CHECKING, Any, Final, TypeAlias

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
from snakepit._tools.hints.node import Misfit, got

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

_Read: TypeAlias = "Callable[[Core, Any], Any]"
_WITH_NAMES: Final = (*WITH_FIELDS, "named-tuple", "arguments")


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

    def read(self, schema: Core, value: Any, *, is_option: bool = False) -> Any:
        """Reads a value. Inside an option of a union, one that can't fit raises Misfit."""
        kind, read = schema["type"], functools.partial(self.read, is_option=is_option)
        if kind == "json" or is_encoding(schema) or (value is None and kind == "nullable"):
            return value
        if is_option and not _may_fit(schema, value):
            raise got(kind, value)
        if kind in self._readers:
            return self._readers[kind](value)
        if kind == "definition-ref":
            return read(self._definitions[schema["schema_ref"]], value)
        if kind in ("union", "tagged-union"):
            return self._union(children(schema), value, is_option=is_option)
        if type(value) is dict and kind in _WITH_NAMES:
            return _named(read, _fields_of(schema), value)
        if type(value) is dict and "keys_schema" in schema:
            keys, entry = schema["keys_schema"], schema.get("values_schema", engine.ANY)
            return {read(keys, key): read(entry, item) for key, item in value.items()}
        if type(value) in (list, tuple) and (places := _places_of(schema)):
            last = len(places) - 1
            return type(value)(read(places[min(i, last)], part) for i, part in enumerate(value))
        inner = _wrapped_by(schema)
        return value if inner is None else read(inner, value)

    def _union(self, options: list[Core], value: Any, *, is_option: bool) -> Any:
        """Of the options that know most keys, one that takes the value as it is comes first."""
        by_keys = collections.defaultdict(list)
        for option in options:
            with contextlib.suppress(Misfit):
                made = self.read(option, value, is_option=True)
                by_keys[self._count_known_keys(option, value)].append(made)
        if is_option and not by_keys:
            raise got("union", value)
        readings = by_keys[max(by_keys)] if by_keys else [value]
        return value if value in readings else readings[0]

    def _count_known_keys(self, option: Core | None, value: Any) -> int:
        if option is None or type(value) is not dict:
            return 0
        if option["type"] in WITH_FIELDS:
            return sum(_has_key(name, field, value) for name, field in _fields_of(option).items())
        inner = self._definitions.get(option.get("schema_ref", "")) or _wrapped_by(option)
        return len(value) if inner is None else self._count_known_keys(inner, value)


def _wrapped_by(schema: Core) -> Core | None:
    """Gives the schema to which a part passes its value on."""
    if schema["type"] == "chain":
        first: Core = schema["steps"][0]
        return first
    keys = ("schema", "json_schema", "lax_schema", "arguments_schema")
    return next((schema[key] for key in keys if isinstance(schema.get(key), dict)), None)


def _fields_of(schema: Core) -> dict[str, Core]:
    if schema["type"] == "arguments":  # of a named tuple in older versions
        return {field["name"]: field for field in schema["arguments_schema"]}
    return fields_by_name(schema)


def _places_of(schema: Core) -> list[Core]:
    """Gives the schemas of a list's items, of which the last may repeat."""
    if schema["type"] in ("named-tuple", "arguments"):
        return [field["schema"] for field in _fields_of(schema).values()]
    items = schema.get("items_schema", [])
    return items if isinstance(items, list) else [items]


def _may_fit(schema: Core, value: Any) -> bool:
    """Judges by a value's own type and keys, without a look at its parts."""
    kind = schema["type"]
    if kind == "literal":
        return value in schema["expected"]
    if kind in WITH_FIELDS and type(value) is dict:
        required = (named for named in _fields_of(schema).items() if _is_required(named[1]))
        return all(_has_key(name, field, value) for name, field in required)
    if kind in (*WITH_FIELDS, "dict", *WITH_ITEMS):
        return type(value) in ((list, tuple) if kind in WITH_ITEMS else (dict,))
    if type(value) is str:
        return kind not in ("none", "bool", "int", "float", "is-instance")
    return kind not in ("str", "bytes", "none", "bool", "int", "float") or not isinstance(
        value, dict | list | tuple
    )


def _is_required(field: Core) -> bool:
    return field["schema"]["type"] != "default" and bool(field.get("required", True))


def _has_key(name: str, field: Core, value: dict[Any, Any]) -> bool:
    return name in value or any(path[0] in value for path in alias_paths(field))


def _named(read: _Read, fields: dict[str, Core], value: dict[Any, Any]) -> dict[Any, Any]:
    made = value.copy()
    taken = {path[0] for field in fields.values() for path in alias_paths(field)}
    for name, field in fields.items():
        paths = alias_paths(field)
        keys = [path[0] for path in paths if not path[1:]] or [name]
        if name in made and name not in taken and made.keys().isdisjoint(keys):
            made[keys[0]] = made.pop(name)
        for path in paths or [[name]]:
            made = _changed_at(path, functools.partial(read, field["schema"]), made)
        if paths and name not in taken:
            made = _changed_at([name], functools.partial(read, field["schema"]), made)
    return made


def _changed_at(path: list[Any], change: Callable[[Any], Any], value: Any) -> Any:
    """Copies the containers along a path, and changes what lies at its end."""
    if not path:
        return change(value)
    if type(value) not in (dict, list):
        return value
    try:
        part = value[path[0]]
    except (LookupError, TypeError):
        return value
    made = value.copy()
    made[path[0]] = _changed_at(path[1:], change, part)
    return made
