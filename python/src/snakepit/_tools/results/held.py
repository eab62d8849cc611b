"""Values that pass through pydantic's JSON mode with the JSON forms of proto/VALUES.md.

Times and bytes become their text at once, so that an author's wrapping serializer sees JSON. What
has no simple form, such as an array, is held back: a token takes its place, and is replaced by the
value when pydantic has finished.
"""

from __future__ import annotations

import base64
import contextvars
import datetime as dt
import decimal
import enum
import re
import secrets
import uuid
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.hints.coreschema import is_pydantics
from snakepit._values.exact import Unencodable, datetime_ext, time_ext
from snakepit._values.pictures import wants_images

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_PREFIX: Final = f"held-{secrets.token_hex(16)}-"  # no caller can guess it
_MAX_DIGEST: Final = 64  # MCP takes no shorter bytes for a picture
_AS_THEY_ARE: Final = frozenset({type(None), bool, int, float})
_PLAIN_ZONE: Final = re.compile(r"\[[^/]*\]$")  # JSON has the name of a zone only if it has a slash
_held: Final = contextvars.ContextVar[dict[str, object]]("held")
_drained: Final = contextvars.ContextVar[dict[int, tuple[object, list[Any] | Exception]]]("drained")

FORMS: Final[dict[type, Callable[[Any], Any]]] = {
    dt.datetime: lambda v: _PLAIN_ZONE.sub("", bytes(datetime_ext(v).data).decode()),
    dt.date: dt.date.isoformat,
    dt.time: lambda v: bytes(time_ext(v).data).decode(),
    dt.timedelta: dt.timedelta.total_seconds,
    bytes: lambda v: base64.b64encode(v).decode(),
    complex: lambda v: {"real": v.real, "imag": v.imag},
    decimal.Decimal: str,
    uuid.UUID: str,
}
"""The JSON forms of types without parts."""


def with_held(dump: Callable[[], Any]) -> Any:
    """Runs a serializer that may call json_value, and puts the held values into its result.

    Raises:
        Misfit: a serializer has written a token into a longer text.
    """
    held: dict[str, object] = {}
    before, drained_before = _held.set(held), _drained.set({})
    try:
        dumped = dump()
    finally:
        _drained.reset(drained_before)
        _held.reset(before)
    return _restored(dumped, held) if held else dumped


def items_of(iterator: Iterator[Any]) -> list[Any]:
    """Drains an iterator once, so that each option of a union sees the same items or failure."""
    drained = _drained.get()
    if id(iterator) not in drained:  # its entry keeps it, so that the id stays its own
        try:
            drained[id(iterator)] = iterator, list(iterator)
        except Exception as e:  # noqa: BLE001  the author's generators raise anything
            drained[id(iterator)] = iterator, e
    _, found = drained[id(iterator)]
    if isinstance(found, Exception):
        raise found
    return found


def json_value(value: Any, dump_model: Callable[[Any], Any]) -> Any:
    """Gives what stands for any value in pydantic's JSON mode."""
    kind = type(value)
    if kind in _AS_THEY_ARE or kind is str:
        return value
    if kind is list or kind is tuple:
        return [json_value(item, dump_model) for item in value]
    if kind is dict and all(type(key) is str for key in value):
        return {key: json_value(item, dump_model) for key, item in value.items()}
    if kind in FORMS:
        return form_of(value, kind)
    if isinstance(value, enum.Enum):
        return json_value(value.value, dump_model)
    if is_pydantics(kind):
        return json_value(dump_model(value), dump_model)
    return _hold(value)


def form_of(value: Any, kind: type) -> Any:
    """Gives the JSON form of an instance of a class in FORMS."""
    try:
        form = FORMS[kind](value)
    except Unencodable:  # pandas' NaT
        return _hold(value)
    if kind is bytes and len(value) > _MAX_DIGEST and wants_images():
        # The bytes may be a picture, so their text is its own token. It stays if it's changed.
        _held.get({})[form] = value
    return form


def _hold(value: object) -> str:
    held = _held.get()
    token = f"{_PREFIX}{len(held)}"
    held[token] = value
    return token


def _restored(value: Any, held: dict[str, object]) -> Any:
    kind = type(value)
    if kind is list:
        return [item if type(item) in _AS_THEY_ARE else _restored(item, held) for item in value]
    if kind is dict:
        return {_restored(key, held): _restored(item, held) for key, item in value.items()}
    if kind is not str:
        return value
    if _PREFIX not in value:
        return held.get(value, value)
    if value not in held:
        raise Misfit("a serializer has made text of a value that pydantic has no JSON for")
    return held[value]
