"""Gives a dict the form that its class validates, where the class's own dump has another."""

from __future__ import annotations

import base64
import contextlib
import functools
import inspect
import json
import sys
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.coreschema import is_pydantics
from snakepit._tools.hints.models import config_of
from snakepit._tools.results.traits import MAX_CLASSES, traits_of

if TYPE_CHECKING:
    from collections.abc import Callable

_DECODERS: Final[dict[Any, Callable[[str], bytes]]] = {
    "base64": functools.partial(base64.b64decode, altchars=b"-_", validate=True),
    "hex": bytes.fromhex,
}
"""By the option ser_json_bytes."""


def prepared(data: Any, kind: Any) -> Any:
    """Gives the input for a class's validator. It leaves the given dict unchanged."""
    if type(data) is not dict:
        return data
    for name, restore in _restorers(kind).items():
        if restore is not _as_json_text and not data.keys() <= traits_of(kind).sent.keys():
            continue  # a row's text stands for its UTF-8
        with contextlib.suppress(KeyError, TypeError, ValueError):  # no dump has that value
            data = data | {name: restore(data[name])}
    return _for_own_init(data, kind)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _restorers(kind: Any) -> dict[str, Callable[[Any], Any]]:
    if not is_pydantics(kind):
        return {}
    traits, mark = traits_of(kind), sys.modules["pydantic"].Json
    decode = _DECODERS.get(config_of(kind).get("ser_json_bytes"))
    found: dict[str, Callable[[Any], Any]] = {}
    for name, field in traits.fields.items():
        has_code = name in traits.with_validators | traits.serialized or field.metadata
        if field.annotation is mark or mark in map(type, field.metadata):
            found[name] = _as_json_text
        elif decode is not None and field.annotation in (bytes, bytes | None) and not has_code:
            found[name] = functools.partial(_as_bytes, decode)
    return found


def _as_json_text(item: Any) -> Any:
    return item if isinstance(item, str | None) else json.dumps(item)


def _as_bytes(decode: Callable[[str], bytes], item: Any) -> Any:
    return decode(item) if isinstance(item, str) else item


def _for_own_init(data: Any, kind: Any) -> Any:
    """Gives each field its alias, since a model's own __init__ validates without by_name."""
    if not getattr(kind, "__pydantic_custom_init__", False):
        return data
    aliases = _aliases_for_init(kind)
    return {key if aliases.get(key, key) in data else aliases[key]: v for key, v in data.items()}


@functools.lru_cache(maxsize=MAX_CLASSES)
def _aliases_for_init(kind: Any) -> dict[str, str]:
    if kind.model_config.get("populate_by_name") or kind.model_config.get("validate_by_name"):
        return {}
    taken = inspect.signature(kind.__init__).parameters
    fields = {name: f for name, f in traits_of(kind).fields.items() if name not in taken}
    return {n: f.validation_alias for n, f in fields.items() if type(f.validation_alias) is str}
