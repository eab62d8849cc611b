"""The fields for which pydantic's strict mode would refuse a JSON form, such as a date's text."""

from __future__ import annotations

import datetime as dt
from typing import TYPE_CHECKING, Any

from snakepit._tools.hints.coreschema import inside

if TYPE_CHECKING:
    from collections.abc import Iterable

    from snakepit._tools.hints.coreschema import Core


def strictness(metadata: Iterable[Any]) -> bool | None:
    """Gives what the parts of an Annotated hint or a Field say of the strict mode, if anything."""
    parts = (part for item in metadata for part in (item, *getattr(item, "metadata", ())))
    said = [part.strict for part in parts if type(getattr(part, "strict", None)) is bool]
    return said[-1] if said else None


def has_strict_part(schema: Core) -> bool:
    """Reports whether a core schema is strict anywhere, for a value or for a whole class."""
    parts = (part for part in inside(schema) if part["type"] not in ("int", "float", "bool", "str"))
    return any(part.get("strict") or part.get("config", {}).get("strict") for part in parts)


def with_numbers_as_sent(sent: Any, made: Any) -> Any:
    """Takes back the conversions of numbers that the strict mode refuses in JSON too."""
    if isinstance(sent, int | float) and type(made) in (int, dt.timedelta):
        return sent
    if type(sent) in (list, tuple) and type(made) in (list, tuple) and len(sent) == len(made):
        return type(made)(map(with_numbers_as_sent, sent, made))
    if type(sent) is type(made) is dict and len(sent) == len(made):
        items = zip(sent.values(), made.items(), strict=True)
        return {key: with_numbers_as_sent(sent.get(key, was), item) for was, (key, item) in items}
    return made
