"""Turns the ``extra=`` of a call of ``logging`` into fields of the host's log."""

from __future__ import annotations

import contextlib
import logging
import re
from collections.abc import Mapping
from typing import Final, cast

from snakepit._telemetry.recorder import text

# These are the bounds on a metric's labels.
_MAX_FIELDS: Final = 8
_MAX_NAME: Final = 64
_MAX_VALUE: Final = 128

# Goes before a name that is taken.
_PREFIX: Final = "extra_"
# The attribute in which a call's logger passes its caller's `extra=` to `spread`.
DEFERRED: Final = "_snakepit_extra"

# Formatters add `message` and `asctime`, and a call's logger adds `snakepit`.
_OF_RECORD: Final = frozenset(
    {*vars(logging.LogRecord("", 0, "", 0, "", None, None)), "message", "asctime", "snakepit"}
)
_OF_CALL: Final = frozenset({"tool", "call", "session", "trace_id", "span_id"})
_OF_HOST: Final = frozenset({"worker", "pool", "node", "logger", "time", "level", "msg", "source"})
_NOT_IN_NAME: Final = re.compile(r"[^\w.-]")  # hclog quotes no name


def fields_of(record: logging.LogRecord) -> dict[str, str]:
    """Gives the attributes that were added to a record, as texts under names that are free."""
    added = [
        (str(name), value)
        for name, value in list(vars(record).items())
        if name not in _OF_RECORD and not str(name).startswith("_")
    ]
    fields = {_free_name(name): _text_of(value) for name, value in added[:_MAX_FIELDS]}
    if len(added) > _MAX_FIELDS:
        fields[_PREFIX + "dropped"] = str(len(added) - _MAX_FIELDS)
    return fields


def _free_name(name: str) -> str:
    plain = _NOT_IN_NAME.sub("_", text(name, _MAX_NAME))
    return _PREFIX + plain if plain in _OF_CALL or plain in _OF_HOST else plain


def _text_of(value: object) -> str:
    with contextlib.suppress(Exception):  # a field mustn't cost the record
        return text(value, _MAX_VALUE)
    return text(f"<{type(value).__name__}>", _MAX_VALUE)


def spread(record: logging.LogRecord) -> bool:
    """Is a filter that makes attributes of the deferred fields.

    ``logging`` itself raises KeyError for a field such as ``name``, which ``ctx.logger`` accepts.
    """
    attributes = vars(record)
    deferred: object = attributes.pop(DEFERRED, None)
    if isinstance(deferred, Mapping):
        for key, value in cast("Mapping[object, object]", deferred).items():
            name = str(key)
            is_taken = name in attributes or name in _OF_RECORD
            attributes[_PREFIX + name if is_taken else name] = value
    return True
