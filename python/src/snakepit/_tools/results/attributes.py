"""Validates an object that pydantic mustn't read itself, such as a model that hides fields."""

from __future__ import annotations

import contextlib
import copy
import functools
import inspect
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.models import paths_of
from snakepit._tools.results import masks, modelinput
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, validates_whole_input

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_ABSENT: Final = object()
_HIDDEN: Final = object()


def read(value: Any, names: Iterable[str]) -> dict[str, Any]:
    """Gives those of the named attributes that a value has."""
    found = {name: getattr(value, name, _ABSENT) for name in names}
    # A field may have the name of a method, such as copy or count.
    return {n: v for n, v in found.items() if v is not _ABSENT and not inspect.isroutine(v)}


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
    source: Any = type(value)
    for name, paths in _paths(kind, source).items():
        found = ((path, _at(value, path)) for path in paths)
        path, item = next((pair for pair in found if pair[1] is not _ABSENT), ([], _ABSENT))
        if item is not _ABSENT:
            by_name.pop(name, None)
        if item is not _ABSENT and item is not _HIDDEN:
            # Inside a dict, an AliasPath reads no attributes.
            by_alias[path[0] if len(path) == 1 else name] = item
    data = modelinput.prepared(by_name | by_alias, kind)
    if hasattr(kind, "model_fields") and validates_whole_input(kind):
        return _with_other_fields(value, data, kind, validate), by_name
    return validate(data), by_name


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


def _with_other_fields(
    value: Any, data: dict[str, Any], kind: Any, validate: Callable[[Any], Any]
) -> Any:
    """Serves a validator of the whole input, which may be written for a dict or for the object."""
    raw = read(value, fields_of(type(value)))
    shown = masks.masked_fields(value, raw)
    if kind.model_config.get("extra") not in (None, "ignore"):
        shown = {name: item for name, item in shown.items() if name in data}
    else:  # a hidden flag, such as is_private, may decide what the validator masks
        shown |= {n: v for n, v in raw.items() if type(v) is bool and not _is_read(n, kind)}
    others = {name: item for name, item in shown.items() if name not in fields_of(kind)}
    as_object = masks.with_only(value, shown, raw.keys())
    try:
        made = validate(others | data)
    except (TypeError, AttributeError, ValueError):
        with contextlib.suppress(TypeError, AttributeError):
            return validate(as_object)
        raise
    with contextlib.suppress(Exception):  # the author's validators raise anything
        if _passes_unchanged(others | data, kind) and not _passes_unchanged(as_object, kind):
            return validate(as_object)
    return made


def _is_read(key: str, kind: Any) -> bool:
    fields = fields_of(kind)
    return key in fields or any([key] in paths_of(field) for field in fields.values())


def _passes_unchanged(given: Any, kind: Any) -> bool:
    """Reports whether the validators of the mode "before" do nothing with an input."""
    validators = kind.__pydantic_decorators__.model_validators.values()
    return all(v.func(copy.copy(given)) == given for v in validators if v.info.mode == "before")
