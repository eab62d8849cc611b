"""Validates an object that pydantic mustn't read itself, such as a model that hides fields."""

from __future__ import annotations

import functools
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.models import paths_of
from snakepit._tools.results import aliasreads, masks
from snakepit._tools.results.masks import read
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, traits_of, validates_whole_input
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Callable

_ABSENT: Final = object()
_HIDDEN: Final = object()


def validated(
    value: Any, given: dict[str, Any], kind: Any, validate: Callable[[Any], Any]
) -> tuple[Any, dict[str, Any]]:
    """Gives an instance of kind, and the fields of it that no alias has filled.

    Args:
        value: the object.
        given: its attributes under the names of kind's fields, masked.
        kind: the declared class.
        validate: the validator of kind.
    """
    by_name, by_alias = dict(given), {}
    has_inner_mask = False  # pydantic would follow the path in the object, past that mask
    source: Any = type(value)
    for name, paths in _paths(kind, source).items():
        found = ((path, _at(value, path)) for path in paths)
        path, item = next((pair for pair in found if pair[1] is not _ABSENT), ([], _ABSENT))
        has_inner_mask |= len(path) > 1 and item is not aliasreads.at(value, path)
        if item is not _ABSENT or read(value, {p[0] for p in paths} - {name}):
            by_name.pop(name, None)
        if item is not _ABSENT and item is not _HIDDEN:
            # Inside a dict, an AliasPath reads no attributes.
            by_alias[path[0] if len(path) == 1 else name] = item
    data = prepared(by_name | by_alias, kind)
    needs_object = validates_whole_input(kind) or _has_ambiguous_path(kind)
    if hasattr(kind, "model_fields") and needs_object and not has_inner_mask:
        made = _with_other_fields(value, kind, validate)
        _mask_extras(made, value)
        return made, by_name
    return validate(data), by_name


def _mask_extras(made: Any, value: Any) -> None:
    """Hides the fields that a validator has copied from value into a model that allows extras."""
    extras = getattr(made, "__pydantic_extra__", None) or {}
    raw = read(value, extras.keys() & fields_of(type(value)))
    copied = {name: item for name, item in raw.items() if extras[name] is item}
    shown = masks.masked_fields(value, copied)
    extras.update(shown)
    for name in copied.keys() - shown.keys():
        del extras[name]


@functools.lru_cache(maxsize=MAX_CLASSES)
def _paths(kind: Any, source: Any) -> dict[str, list[list[Any]]]:
    """Gives the aliases of each field, if an instance of source can have one of them."""
    is_closed = hasattr(source, "model_fields") and source.model_config.get("extra") != "allow"
    known = {*fields_of(source), *dir(source), *getattr(source, "__private_attributes__", ())}
    every = {name: paths_of(field) for name, field in fields_of(kind).items()}
    return {
        name: paths
        for name, paths in every.items()
        if any(path != [name] and (path[0] in known or not is_closed) for path in paths)
    }


@functools.lru_cache(maxsize=MAX_CLASSES)
def _has_ambiguous_path(kind: Any) -> bool:
    """Reports whether a dict can't hold the value of an AliasPath under its field's name."""
    every = {name: paths_of(field) for name, field in fields_of(kind).items()}
    keys = {path[0] for paths in every.values() for path in paths if len(path) == 1}
    deep = (name for name, paths in every.items() if any(len(path) > 1 for path in paths))
    return any(name in keys or len(every[name]) > 1 for name in deep)


def _at(value: Any, path: list[Any]) -> Any:
    for key in path:
        if isinstance(value, Mapping):
            value = value.get(key, _ABSENT)
        elif type(key) is int and isinstance(value, list | tuple):
            value = value[key] if -len(value) <= key < len(value) else _ABSENT
        else:
            found = read(value, [str(key)])
            value = masks.masked_fields(value, found).get(key, _HIDDEN) if found else _ABSENT
        if value is _ABSENT or value is _HIDDEN:
            break
    return value


def _with_other_fields(value: Any, kind: Any, validate: Callable[[Any], Any]) -> Any:
    """Serves a validator of the whole input. It gets the object, as in pydantic."""
    raw = read(value, fields_of(type(value)))
    unread = {name: item for name, item in raw.items() if not _is_read(name, kind)}
    return validate(masks.with_only(value, masks.masked_fields(value, raw) | unread, raw))


@functools.lru_cache(maxsize=MAX_CLASSES)
def _is_read(key: str, kind: Any) -> bool:
    fields = fields_of(kind)
    return key in fields or any([key] in paths_of(field) for field in fields.values())


def prepared(data: Any, kind: Any) -> Any:
    """Gives the input for a class's validator. It leaves the given dict unchanged."""
    # A model's own __init__ validates without by_name, so each field needs its alias.
    if type(data) is not dict or not getattr(kind, "__pydantic_custom_init__", False):
        return data
    aliases = _aliases_for_init(kind)
    return {key if aliases.get(key, key) in data else aliases[key]: v for key, v in data.items()}


@functools.lru_cache(maxsize=MAX_CLASSES)
def _aliases_for_init(kind: Any) -> dict[str, str]:
    if kind.model_config.get("populate_by_name") or kind.model_config.get("validate_by_name"):
        return {}
    taken = read_signature(kind.__init__).parameters
    fields = {name: f for name, f in traits_of(kind).fields.items() if name not in taken}
    return {n: f.validation_alias for n, f in fields.items() if type(f.validation_alias) is str}
