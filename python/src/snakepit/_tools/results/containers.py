"""Gives the field of a model the container that its hint names, whatever was assigned to it.

pydantic sends all that another container holds, also the fields that nothing declares. None
stays as it is. Each function raises Misfit for a value of another shape.
"""

from __future__ import annotations

import sys
from collections import UserString
from collections.abc import ItemsView, Iterator, KeysView, Mapping, Sequence, ValuesView
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.containers import listed
from snakepit._tools.hints.node import got
from snakepit._tools.results import dropped, held, sources
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Iterable

    from snakepit._tools.hints.coreschema import Core

_QUERIES: Final = (
    "django.db.models.query.QuerySet",
    "peewee.SelectBase",
    "sqlalchemy.orm.query.Query",
)


def is_series(value: object) -> bool:
    """Reports whether a value is a series of pandas or polars."""
    kind = type(value)
    return kind.__name__ == "Series" and kind.__module__.partition(".")[0] in ("pandas", "polars")


def is_column(value: object) -> bool:
    """Reports whether a value is an array of pandas' own, as ``unique()`` gives one."""
    pd = imported("pandas")
    return pd is not None and isinstance(value, pd.api.extensions.ExtensionArray)


def is_row(value: object) -> bool:
    """Reports whether a value is a sequence with names, as the rows of SQLAlchemy and sqlite3."""
    kind = type(value)
    return isinstance(value, Sequence) and (hasattr(kind, "_fields") or hasattr(kind, "keys"))


def is_query(value: object) -> bool:
    """Reports whether a value is a query of Django, peewee or SQLAlchemy that only reads rows."""
    return any(f"{kind.__module__}.{kind.__name__}" in _QUERIES for kind in type(value).__mro__)


def rows_of(value: Any) -> Any:
    """Gives the rows of a data frame with their labels, and any other value as it is.

    Labels become fields, unless they are unnamed integers or repeat a column. If another column has
    their name, they get the suffix ``_label``.
    """
    kind = type(value)
    library = kind.__module__.partition(".")[0] if kind.__name__ == "DataFrame" else ""
    if library == "pandas" and value.columns.is_unique:
        labels = _labels_of(value)
        rows = value.to_dict("records") if len(value.columns) else [{}] * len(value)
        return [{k: level[i] for k, level in labels.items()} | row for i, row in enumerate(rows)]
    return value.to_dicts() if library == "polars" else value


def _labels_of(frame: Any) -> dict[Any, list[Any]]:
    """Gives each level of a frame's labels that is more than a count or a copy of a column."""
    names = list(frame.index.names)
    unnamed = frame.index.set_names([None] * len(names))  # pandas takes an int for a name first
    found: dict[Any, list[Any]] = {}
    for i, name in enumerate(names):
        level = unnamed.get_level_values(i)
        if name is None and i == len(names) - 1 and level.dtype.kind in "iu":
            continue
        key = name if name is not None else f"level_{i}" if len(names) > 1 else "index"
        has_column = key in list(frame.columns)
        if has_column and level.equals(sys.modules["pandas"].Index(frame[key])):
            continue
        found[f"{key}_label" if has_column or key in found else key] = level.tolist()
    return found


def items_of(value: Any, expected: str) -> Iterable[Any]:
    """Gives the items of what travels as a list. expected names the hint in the error."""
    if type(value) is list:
        return value
    if is_series(value):
        return value.to_list()  # type: ignore[no-any-return]
    if is_column(value):
        return value.tolist()  # type: ignore[no-any-return]
    if is_row(value) or is_query(value):
        return tuple(value)
    value = rows_of(value)
    is_text = isinstance(value, str | bytes | bytearray | memoryview | UserString)
    has_items = isinstance(value, KeysView | ValuesView | ItemsView | Sequence) and not is_text
    items: Iterable[Any] | None = value if has_items else listed(value)
    if items is None:
        raise got(expected, value)
    return items


def as_items(kind: type, value: Any) -> Any:
    """Gives a list or a tuple."""
    if type(value) is kind or value is None:
        return value
    return kind(items_of(value, "array"))


def as_iterated(value: Any) -> Any:
    """Gives the items of an iterator, as which pydantic keeps the value of an Iterable."""
    return held.items_of(value) if isinstance(value, Iterator) else value


def as_named_tuple(kind: Any, value: Any) -> Any:
    """Gives an instance of a named tuple, from its fields or its items."""
    if isinstance(value, kind) or value is None:
        return value
    if isinstance(value, Mapping):
        given = kind._field_defaults | dict(value)
        items = tuple(given[name] for name in kind._fields if name in given)
    else:
        items = tuple(items_of(value, kind.__name__))
    if len(items) != len(kind._fields):
        raise got(kind.__name__, value)
    return kind._make(items)


def as_dict(value: Any) -> Any:
    """Gives a dict."""
    if type(value) is dict or value is None:
        return value
    if not isinstance(value, Mapping):
        raise got("object", value)
    return dict(value)


def as_record(schema: Core, value: Any) -> Any:
    """Gives the dict for a TypedDict, with the names of its fields in the place of aliases."""
    if value is None:
        return value
    fields, kind = schema["fields"], schema.get("cls", dict)
    if not isinstance(value, Mapping):
        given = sources.source_of(value, fields).given
        dropped.note(value, kind, fields)
        return given
    aliases = ((field.get("validation_alias"), name) for name, field in fields.items())
    names = {alias: name for alias, name in aliases if type(alias) is str and name not in value}
    record = {names.get(key, key): item for key, item in value.items()}
    if "extras_schema" not in schema:
        dropped.note(record, kind, fields)
    return record
