"""Infers from the words in a model's validators which fields of an object they need."""

from __future__ import annotations

import contextlib
import functools
import sys
from typing import TYPE_CHECKING, Any

from snakepit._tools.results import masks
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, validates_whole_input

if TYPE_CHECKING:
    from collections.abc import Callable


def validated(
    value: Any,
    data: dict[str, Any],
    unread: dict[str, Any],
    kind: Any,
    validate: Callable[[Any], Any],
) -> Any:
    """Serves a validator of the whole input. It gets the object, as in pydantic.

    If it can't read the object, or does nothing with it, it's written for dicts and gets one.
    unread are the object's fields that kind doesn't read.
    """
    raw = masks.read(value, fields_of(type(value)))
    shown = masks.masked_fields(value, raw)
    shown |= {name: unread[name] for name in unread.keys() & _words_in_validators(kind)}
    as_dict = dict(data)
    if kind.model_config.get("extra") in (None, "ignore"):
        # A hidden flag, such as is_private, may decide what the validator masks.
        shown |= {name: item for name, item in unread.items() if type(item) is bool}
        as_dict |= {name: shown[name] for name in shown.keys() & unread.keys()}
    # A property may read a hidden field, and pydantic takes its AttributeError for absence.
    properties = {key for key in data.keys() - raw.keys() if hasattr(type(value), key)}
    is_complete = masks.read(masks.with_only(value, shown, raw), properties).keys() == properties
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
