"""Finds a return hint that names classes with fields, in a way by which they filter nothing."""

from __future__ import annotations

import dataclasses
import functools
import logging
import re
from collections.abc import Callable, Iterator
from types import UnionType
from typing import Annotated, Any, Final, TypeVar, Union, get_args, get_origin

from typing_extensions import is_typeddict

from snakepit._tools.hints import fields
from snakepit._tools.hints.coreschema import is_pydantics, is_root_model
from snakepit._tools.results.traits import MAX_CLASSES, VALIDATORS, traits_of

_SCALARS: Final = (None, type(None), bool, int, float, str)
_JSON_RECORD: Final = re.compile(r'\[?\s*\{\s*"')
_logger: Final = logging.getLogger("snakepit")


@dataclasses.dataclass(frozen=True, eq=False)
class Unread:
    """Marks the Any that stands for the items of a batch's hint, which names no type for them."""

    hint: Any


def of_marked(hint: Any) -> Iterator[str]:
    """Names the hint that an Any with the mark Unread stands for."""
    for part in get_args(hint)[1:] if get_origin(hint) is Annotated else ():
        if isinstance(part, Unread):
            yield from of_unread(part.hint)


def of_unread(hint: Any) -> Iterator[str]:
    """Says that a hint allows anything, if there is a class with fields inside it."""
    if names_record(hint):
        yield _why(
            f"the return hint {hint!r:.200}", "write it with list, tuple, dict or pydantic 2"
        )


def validator_in(hint: Any) -> str:
    """Names a validator of an Annotated hint, which may be meant to mask a result; empty if none.

    One that reads input doesn't count beside a serializer: the two make a type for both ways.
    """
    parts = get_args(hint)[1:] if get_origin(hint) is Annotated else ()
    has_serializer = any(type(part).__name__.endswith("Serializer") for part in parts)
    kinds = ("AfterValidator",) if has_serializer else VALIDATORS
    found = (part for part in parts if type(part).__name__ in kinds)
    return next((getattr(part.func, "__qualname__", type(part).__name__) for part in found), "")


def of_unresolved(why: str) -> str:
    """Says that a return hint has a name of which nobody knows whether it declares fields."""
    return _why(f"a return hint with an unknown part ({why})", "define or import that name")


def of_lost_types(kind: Any, hints: dict[str, Any]) -> Iterator[str]:
    """On Python 3.11, typing.TypedDict forgets the bases of a class whose bases aren't generic."""
    if not is_typeddict(kind) or "__orig_bases__" in vars(kind):
        return
    for name in (name for name, hint in hints.items() if _is_open(hint)):
        yield _why(f"the key {name!r} of {kind.__name__}", "take TypedDict from typing_extensions")


def of_generic_base(kind: Any) -> Iterator[str]:
    """Names a dataclass of pydantic, which ignores the types that it gives to its base."""
    if hasattr(kind, "model_fields") or not is_pydantics(kind):
        return
    own = getattr(kind, "__dataclass_fields__", {}).values()
    if get_origin(kind) is not None or not any(_is_open(field.type) for field in own):
        return
    for base in getattr(kind, "__orig_bases__", ()):
        if any(map(names_record, get_args(base))):
            yield _why(f"the base of {kind.__name__}", f"use {base!r:.200} itself, or a BaseModel")


def report_json_text(hint_name: str, value: object) -> None:
    """Reports JSON as a text in the place of a record, or of a list of records."""
    if isinstance(value, str) and _JSON_RECORD.match(value):
        _log_json_text(hint_name)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _log_json_text(hint_name: str) -> None:
    _logger.error(
        "a result has JSON as a text in the place of `%s`, so callers get that text with all of "
        "its fields; return the value itself",
        hint_name,
    )


def is_for_scalars(hint: Any) -> bool:
    """Reports whether a hint allows only numbers, texts, None and lists of those."""
    if get_origin(hint) in (list, Union, UnionType) and get_args(hint):
        return all(map(is_for_scalars, get_args(hint)))
    return any(hint is kind for kind in _SCALARS)


def report_record(place: str, value: object) -> None:
    """Reports a record, or a list that begins with one, where is_for_scalars is true."""
    first = value[0] if type(value) is list and value else value
    kind: Any = type(first)
    if kind in _SCALARS:
        return
    if isinstance(first, dict) or dataclasses.is_dataclass(kind) or _is_model(kind):
        _log_record(place, kind.__name__)


def _is_model(kind: Any) -> bool:
    has_fields = is_pydantics(kind) and hasattr(kind, "model_fields") and not is_root_model(kind)
    return has_fields and not traits_of(kind).has_own_form


@functools.lru_cache(maxsize=MAX_CLASSES)
def _log_record(place: str, kind: str) -> None:
    _logger.error(
        "a result has a %s in the place of `%s`, whose hint declares no fields, so callers get all "
        "of its fields; correct the hint, or the value",
        kind,
        place,
    )


def is_record(hint: Any) -> bool:
    """Reports whether a hint is a class that declares fields."""
    kind = get_origin(hint) or hint
    return isinstance(kind, type) and (is_pydantics(kind) or fields.is_record(kind))


def _why(what: str, advice: str) -> str:
    return f"{what} can't filter a result; {advice}"


def names_record(hint: Any) -> bool:
    """Reports whether a hint has a class with fields at any depth."""
    if get_origin(hint) in (type, Callable):  # these hold no instance
        return False
    parts = hint if type(hint) in (list, tuple) else get_args(hint)
    parts = (*parts, *getattr(hint, "__orig_bases__", ())) if isinstance(hint, type) else parts
    is_of_version_1 = isinstance(hint, type) and hasattr(hint, "__fields_set__")
    return is_record(hint) or is_of_version_1 or any(map(names_record, parts))


def _is_open(hint: Any) -> bool:
    parts = getattr(hint, "__parameters__", [hint]) if get_origin(hint) else [hint]
    variables = [part for part in parts if isinstance(part, TypeVar)]
    return any(v.__bound__ is None and not v.__constraints__ for v in variables)
