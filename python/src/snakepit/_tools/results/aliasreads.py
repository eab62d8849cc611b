"""Optional fields that pydantic reads only under a validation_alias, and the SDK by name too.

A dump has such a field under its name. A row may have a private value there, as ``email`` beside
``public_email``. An object is no dump, so its field gets the default. A dict is refused.
"""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Mapping
from typing import Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.hints.coreschema import inside, is_pydantics
from snakepit._tools.hints.models import core_schema_of, paths_of
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, traits_of

_ABSENT: Final = object()


def correct(made: Any, row: Any, *, is_direct: bool = True) -> None:
    """Looks at each model in what validation has made of a row.

    Args:
        made: the result of the validation.
        row: its input.
        is_direct: no code of the author can have reordered, replaced or kept what was made.
    """
    kind: Any = type(made)
    if made is row or row is _ABSENT or isinstance(row, str):
        return
    if kind in (list, tuple) and isinstance(row, list | tuple) and len(made) == len(row):
        for item, given in zip(made, row, strict=True):
            correct(item, given, is_direct=is_direct)
    elif kind is dict:
        for key, item in made.items():
            correct(item, at(row, [key]), is_direct=is_direct)
    elif hasattr(kind, "model_fields") and has_such_fields(kind):
        for name in fields_of(kind):
            _correct_field(made, name, row, is_direct=is_direct)


def _correct_field(made: Any, name: str, row: Any, *, is_direct: bool) -> None:
    kind: Any = type(made)
    field, traits = fields_of(kind)[name], traits_of(kind)
    if name not in traits.nested and name not in _read_by_alias(kind):
        return
    by_alias = next((v for p in paths_of(field) if (v := at(row, p)) is not _ABSENT), _ABSENT)
    given = at(row, [name]) if by_alias is _ABSENT else by_alias
    is_by_name = by_alias is _ABSENT and given is not _ABSENT and given is not field.default
    is_rows = is_direct or getattr(made, name, None) is given
    if not is_by_name or name not in _read_by_alias(kind):
        correct(
            getattr(made, name, None), given, is_direct=is_direct and name not in traits.validated
        )
    elif is_rows and _is_plain_object(row) and not (traits.validated or field.default_factory):
        vars(made)[name] = field.get_default()
    elif is_rows or name in traits.validated or getattr(made, name, None) == given:
        alias = ".".join(map(str, paths_of(field)[0]))
        msg = (
            f"Expected {alias!r}, from which `{kind.__name__}` reads {name!r}, got only a {name!r} "
            "that may be private (return an instance)"
        )
        raise Misfit(msg)


def _is_plain_object(row: Any) -> bool:
    """Reports false for the values whose own fields a release has sent."""
    has_fields = dataclasses.is_dataclass(row) or is_pydantics(type(row))
    marks = ("to_dict", "_asdict", "__attrs_attrs__", "__struct_fields__", "keys")
    return not has_fields and not any(hasattr(type(row), mark) for mark in marks)


def at(row: Any, path: list[Any]) -> Any:
    """Reads the part of a row at a path of keys, places and attributes."""
    for key in path:
        if isinstance(row, Mapping):
            row = row.get(key, _ABSENT)
        elif type(key) is int and isinstance(row, list | tuple):
            row = row[key] if -len(row) <= key < len(row) else _ABSENT
        else:
            row = getattr(row, str(key), _ABSENT)
    return row


@functools.lru_cache(maxsize=MAX_CLASSES)
def has_such_fields(kind: Any) -> bool:
    """Reports whether a model has such a field at any depth."""
    models = (part["cls"] for part in inside(core_schema_of(kind)) if part["type"] == "model")
    return any(map(_read_by_alias, models))


@functools.lru_cache(maxsize=MAX_CLASSES)
def _read_by_alias(kind: Any) -> set[str]:
    if kind.model_config.get("populate_by_name") or kind.model_config.get("validate_by_name"):
        return set()
    optional = ((name, f) for name, f in kind.model_fields.items() if not f.is_required())
    return {name for name, f in optional if f.validation_alias not in (None, f.alias)}
