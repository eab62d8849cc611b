"""The keys under which a row can have the fields of a class."""

from __future__ import annotations

import functools
from typing import Any

from snakepit._tools.hints import bare, fields, names
from snakepit._tools.hints.coreschema import is_pydantics
from snakepit._tools.hints.models import paths_of
from snakepit._tools.results.traits import MAX_CLASSES, fields_of


def hints_by_key(kind: Any) -> dict[str, Any]:
    """Gives each field's hint under its name and its aliases; nothing for a hint without fields."""
    return _of_class(kind) if isinstance(kind, type) else {}


@functools.lru_cache(maxsize=MAX_CLASSES)
def _of_class(kind: Any) -> dict[str, Any]:
    if is_pydantics(kind):
        by_name = fields_of(kind)
        by_alias = {p[0]: f for f in by_name.values() for p in paths_of(f) if len(p) == 1}
        return {key: bare(field.annotation) for key, field in {**by_name, **by_alias}.items()}
    if not fields.is_record(kind):
        return {}
    try:
        hints = fields.field_hints(kind, {}, lambda _: None, lenient=True)
    except names.ERRORS:
        return {}
    return {name: bare(fields.unwrapped(hint)) for name, hint in hints.items()}
