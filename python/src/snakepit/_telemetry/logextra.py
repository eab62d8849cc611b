"""Turns the ``extra=`` of a call of ``logging`` into fields of the host's log."""

from __future__ import annotations

import contextlib
import logging
import re
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

from snakepit._telemetry.recorder import text

if TYPE_CHECKING:
    from collections.abc import Mapping

# These are the bounds on a metric's labels.
_MAX_FIELDS: Final = 8
_MAX_NAME: Final = 64
_MAX_VALUE: Final = 128

# Goes before a name that is taken.
_PREFIX: Final = "extra_"
# The attribute in which a call's logger keeps its fields, as texts. As attributes of their own,
# `logging` would refuse some names, and the adapter's handlers would meet values of any type.
OF_CALL_LOGGER: Final = "_snakepit_fields"

# Formatters add `message` and `asctime`, and a call's logger adds `snakepit`.
_OF_RECORD: Final = frozenset(
    {*vars(logging.LogRecord("", 0, "", 0, "", None, None)), "message", "asctime", "snakepit"}
)
_OF_CALL: Final = frozenset({"tool", "call", "session", "trace_id", "span_id"})
_OF_HOST: Final = frozenset({"worker", "pool", "node", "logger", "time", "level", "msg", "source"})
_NOT_IN_NAME: Final = re.compile(r"[^\w.-]")  # hclog quotes no name


def fields_of(record: logging.LogRecord) -> dict[str, str]:
    """Gives the fields of a record's ``extra=``, and whatever else was added to the record."""
    attributes = dict(vars(record))
    added = {name: value for name, value in attributes.items() if name not in _OF_RECORD}
    return {**as_fields(added), **attributes.get(OF_CALL_LOGGER, {})}


def as_fields(extra: Mapping[Any, object]) -> dict[str, str]:
    """Gives short texts under names that the host doesn't use. It leaves out private names."""
    public = [(str(name), value) for name, value in extra.items() if str(name)[:1] != "_"]
    fields = {_free_name(name): _text_of(value) for name, value in public[:_MAX_FIELDS]}
    if len(public) > _MAX_FIELDS:
        fields[_PREFIX + "dropped"] = str(len(public) - _MAX_FIELDS)
    return fields


def _free_name(name: str) -> str:
    plain = _NOT_IN_NAME.sub("_", text(name, _MAX_NAME))
    return _PREFIX + plain if plain in _OF_CALL or plain in _OF_HOST else plain


def _text_of(value: object) -> str:
    with contextlib.suppress(Exception):  # a field mustn't cost the record
        return text(_beginning_of(value), _MAX_VALUE)
    return text(f"<{type(value).__name__}>", _MAX_VALUE)


def _beginning_of(value: Any) -> object:
    """Cuts a built-in collection to more items than its text has room for."""
    kind = type(value)
    if kind is dict:
        return dict(islice(value.items(), _MAX_VALUE))
    is_collection = kind in (list, tuple, set, frozenset, bytes, bytearray)
    return kind(islice(value, _MAX_VALUE)) if is_collection else value
