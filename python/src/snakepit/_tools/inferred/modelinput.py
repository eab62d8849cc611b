"""Gives a dict the form that its class validates, where the class's own dump has another."""

from __future__ import annotations

import base64
import contextlib
import datetime as dt
import functools
import json
import re
import sys
from decimal import Decimal
from types import UnionType
from typing import TYPE_CHECKING, Annotated, Any, Final, Union, get_args, get_origin
from uuid import UUID

from snakepit._tools.hints.coreschema import is_pydantics
from snakepit._tools.hints.models import config_of
from snakepit._tools.inferred import doubts, dumping
from snakepit._tools.results.held import FORMS
from snakepit._tools.results.traits import MAX_CLASSES, has_part, traits_of

if TYPE_CHECKING:
    from collections.abc import Callable

_DECODERS: Final[dict[Any, Callable[[str], bytes]]] = {
    "base64": functools.partial(base64.b64decode, altchars=b"-_", validate=True),
    "hex": bytes.fromhex,
}
"""By the option ser_json_bytes."""
_SCALAR: Final = re.compile(r"-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?|true|false|null")


def prepared(data: Any, kind: Any) -> Any:
    """Gives the input for a class's validator. It leaves the given dict unchanged."""
    if type(data) is not dict:
        return data
    for name, restore in _restorers(kind).items():
        if name not in traits_of(kind).parsed and not _may_be_dump(data, kind):
            continue  # a row's text stands for its UTF-8
        if _is_doubtful_text(data, name, kind):
            doubts.report(kind, name)
            data = data | {name: json.dumps(data[name])}
        with contextlib.suppress(KeyError, TypeError, ValueError):  # no dump has that value
            data = data | {name: restore(data[name])}
    return data


@functools.lru_cache(maxsize=MAX_CLASSES)
def _restorers(kind: Any) -> dict[str, Callable[[Any], Any]]:
    if not is_pydantics(kind):
        return {}
    traits = traits_of(kind)
    decode = _DECODERS.get(config_of(kind).get("ser_json_bytes"))
    found: dict[str, Callable[[Any], Any]] = {}
    for name, field in traits.fields.items():
        has_code = name in traits.with_validators | traits.serialized or field.metadata
        if name in traits.parsed:
            found[name] = functools.partial(_with_json_texts, field.rebuild_annotation())
        elif decode is not None and field.annotation in (bytes, bytes | None) and not has_code:
            found[name] = functools.partial(_as_bytes, decode)
    return found


def _may_be_dump(data: dict[Any, Any], kind: Any) -> bool:
    is_own = data.keys() <= traits_of(kind).sent.keys()
    ready = (k for k in kind.__subclasses__() if getattr(k, "__pydantic_complete__", False))
    return is_own or any(_may_be_dump(data, subclass) for subclass in ready)


def _is_doubtful_text(data: dict[Any, Any], name: str, kind: Any) -> bool:
    """Recognizes a text such as "12" for Json[Any]: a row has it for 12, and a dump for "12"."""
    text, traits = data.get(name), traits_of(kind)
    if type(text) is not str or name not in traits.parsed or not _SCALAR.fullmatch(text):
        return False
    takes_texts = _with_json_texts(traits.fields[name].rebuild_annotation(), "a") != "a"
    may_be_dump = _may_be_dump(data, kind) and dumping.may_dump(kind, name)
    return takes_texts and not has_part(kind, name, str) and may_be_dump


def _with_json_texts(hint: Any, item: Any) -> Any:
    """Writes the JSON text for each Json[…] of a hint, where a dump or a driver has parsed it."""
    mark, origin = sys.modules["pydantic"].Json, get_origin(hint)
    parts = [part for part in get_args(hint) if part is not type(None)]
    if hint is mark or mark in map(type, parts):
        is_parsed_text = isinstance(item, str) and _is_parsed_text(item, parts)
        if isinstance(item, str | bytes | bytearray | None) and not is_parsed_text:
            return item
        return json.dumps(item, default=_as_text)
    if origin is Annotated or (origin in (Union, UnionType) and len(parts) == 1):
        return _with_json_texts(parts[0], item)
    if origin is type(item) is list:
        return [_with_json_texts(parts[0], part) for part in item]
    if origin is type(item) is dict:
        return {key: _with_json_texts(parts[-1], part) for key, part in item.items()}
    return item


def _is_parsed_text(text: str, parts: list[Any]) -> bool:
    """Reports whether a text can only be the value of a Json[…] with these arguments."""
    if parts[:1] == [str]:
        return not text.lstrip().startswith('"')
    if parts[:1] not in ([], [Any]) or text.lstrip().startswith(("{", "[", '"')):
        return False
    try:
        json.loads(text)
    except ValueError:
        return True
    return False


def _as_text(item: Any) -> Any:
    if not isinstance(item, dt.date | dt.time | Decimal | UUID):
        raise TypeError(type(item))
    return FORMS[type(item)](item)


def _as_bytes(decode: Callable[[str], bytes], item: Any) -> Any:
    return decode(item) if isinstance(item, str) else item
