"""Finds a return hint that names classes with fields, in a way by which they filter nothing."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterator
from typing import Annotated, Any, Final, TypeVar, get_args, get_origin

from typing_extensions import is_typeddict

from snakepit._tools.hints import fields
from snakepit._tools.hints.coreschema import is_pydantics

_VALIDATORS: Final = ("BeforeValidator", "AfterValidator", "PlainValidator", "WrapValidator")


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
    kinds = ("AfterValidator",) if has_serializer else _VALIDATORS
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
