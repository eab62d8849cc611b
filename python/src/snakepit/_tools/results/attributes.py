"""Validates an object that pydantic mustn't read itself, such as a model that hides fields."""

from __future__ import annotations

import contextlib
import functools
import inspect
import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.models import paths_of
from snakepit._tools.results import aliasreads, masks, modelinput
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
    data = modelinput.prepared(by_name | by_alias, kind)
    needs_object = validates_whole_input(kind) or _has_ambiguous_path(kind)
    if hasattr(kind, "model_fields") and needs_object and not has_inner_mask:
        made = _with_other_fields(value, data, kind, validate)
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


def _with_other_fields(
    value: Any, data: dict[str, Any], kind: Any, validate: Callable[[Any], Any]
) -> Any:
    """Serves a validator of the whole input. It gets the object, as in pydantic.

    If it can't read the object, or does nothing with it, it's written for dicts and gets one.
    """
    raw = read(value, fields_of(type(value)))
    unread = {name: item for name, item in raw.items() if not _is_read(name, kind)}
    shown = masks.masked_fields(value, raw)
    shown |= {name: unread[name] for name in unread.keys() & _words_in_validators(kind)}
    as_dict = dict(data)
    if kind.model_config.get("extra") in (None, "ignore"):
        # A hidden flag, such as is_private, may decide what the validator masks.
        shown |= {name: item for name, item in unread.items() if type(item) is bool}
        as_dict |= {name: shown[name] for name in shown.keys() & unread.keys()}
    # A property may read a hidden field, and pydantic takes its AttributeError for absence.
    properties = {key for key in data.keys() - raw.keys() if hasattr(type(value), key)}
    is_complete = read(masks.with_only(value, shown, raw), properties).keys() == properties
    if _uses_getattr(kind) or not is_complete:
        shown = unread | shown
    try:
        made = _of_object(value, shown, unread, validate)
    except (TypeError, AttributeError):
        return validate(as_dict)
    except sys.modules["pydantic"].ValidationError as e:
        if any(error["type"] in ("value_error", "extra_forbidden") for error in e.errors()):
            raise  # the validator has read the object, and may skip its work on a dict
        return validate(as_dict)
    if validates_whole_input(kind) and not _uses_getattr(kind) and not _is_changed(made, data):
        with contextlib.suppress(Exception):  # the author's validators raise anything
            other = validate(as_dict)
            return other if _is_changed(other, data) else made
    return made


def _of_object(
    value: Any, shown: dict[str, Any], unread: dict[str, Any], validate: Callable[[Any], Any]
) -> Any:
    """Gives the validator the hidden fields only if it reads one, as for has_password."""
    names = fields_of(type(value)).keys()
    try:
        return validate(masks.with_only(value, shown, names))
    except AttributeError:
        return validate(masks.with_only(value, unread | shown, names))


@functools.lru_cache(maxsize=MAX_CLASSES)
def _is_read(key: str, kind: Any) -> bool:
    fields = fields_of(kind)
    return key in fields or any([key] in paths_of(field) for field in fields.values())


def _uses_getattr(kind: Any) -> bool:
    """Such a validator would take its default for a hidden field, and for each key of a dict."""
    return "getattr" in _words_in_validators(kind)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _words_in_validators(kind: Any) -> set[str]:
    """Gives the names and constant texts in a model's validators, as of the fields they read."""
    validators = kind.__pydantic_decorators__.model_validators.values()
    codes = (getattr(validator.func, "__code__", None) for validator in validators)
    words = (word for code in codes if code for word in (*code.co_names, *code.co_consts))
    return {word for word in words if type(word) is str}


def _is_changed(made: Any, data: dict[str, Any]) -> bool:
    """Reports whether validation has added or removed a field, or done more than convert one."""
    if len(made.model_fields_set) != len(data):
        return True
    pairs = ((getattr(made, name), data[name]) for name in made.model_fields_set & data.keys())
    return any(
        (type(item) is type(given) or item is None) and repr(item) != repr(given)
        for item, given in pairs
    )
