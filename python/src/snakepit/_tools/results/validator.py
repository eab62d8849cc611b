"""Rewrites a result's core schema, so that its validator takes what tools really return.

It converts as pydantic does for FastAPI. Beyond that it reads rows, frames and numpy's numbers,
which pydantic would refuse, round or take apart wrongly.
"""

from __future__ import annotations

import datetime as dt
import enum
import functools
import uuid
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import Misfit, engine
from snakepit._tools.hints.compiler import alias_paths, with_names
from snakepit._tools.hints.coreschema import (
    WITH_FIELDS,
    WITH_ITEMS,
    Core,
    fields_by_name,
    inside,
    is_pydantics,
    is_root_model,
    with_children,
)
from snakepit._tools.hints.engine import ANY, by_class, chain, converted, first_of, instance
from snakepit._tools.hints.node import got
from snakepit._tools.hints.scalars import without_numpy
from snakepit._tools.results import masks, standins
from snakepit._values.convert import text_of

if TYPE_CHECKING:
    from collections.abc import Callable

_KEYS_FROM_TEXTS: Final = ("int", "float", "bool", "decimal", "uuid", "date", "datetime", "enum")
_LISTED: Final = by_class({kind: instance(kind) for kind in (list, tuple, set, frozenset)})
_DICT: Final = by_class({dict: instance(dict)})
_WITH_TEXTS: Final = chain(_DICT, {"type": "dict", "keys_schema": instance(str), "fail_fast": True})
_OPEN_MAPS: Final = [
    {"type": "dict", "keys_schema": keys, "values_schema": ANY} for keys in (ANY, {"type": "str"})
]
"""A dict for one of these needs no copy."""


def validation_of(schema: Core) -> Callable[[Any], Any]:
    """Makes the function that validates a result, or raises pydantic's ValidationError."""
    validator = engine.validator_of(_lenient(schema))
    return functools.partial(validator.validate_python, from_attributes=True)


def _lenient(part: Core) -> Core:
    bare = {key: item for key, item in part.items() if key not in ("serialization", "ref")}
    is_text = part["type"] == "json"
    made = bare if is_text else _with_fallback(with_children(bare, _lenient), bare)
    return made | {"ref": part["ref"]} if "ref" in part else made


def _with_fallback(made: Core, part: Core) -> Core:
    kind = made["type"]
    if kind in WITH_FIELDS:
        made = with_names(made, skips=_reads_only_its_alias)
    if kind in ("model", "dataclass", "typed-dict") and not is_root_model(made.get("cls")):
        return _record(made, part)
    if kind in WITH_ITEMS:
        checked = engine.handing_back(_LISTED, standins.as_items, made)
        return first_of(part | {"strict": True}, checked) if _is_point(part) else checked
    if kind == "dict":
        has_lists = part.get("values_schema", ANY)["type"] in ("any", *WITH_ITEMS)
        has_texts = part.get("keys_schema", ANY)["type"] == "str"
        read = functools.partial(standins.as_map, has_texts=has_texts, has_lists=has_lists)
        gate = _WITH_TEXTS if has_texts else _DICT
        if part.get("keys_schema", ANY)["type"] in _KEYS_FROM_TEXTS:
            made = engine.around(made, _with_every_entry)
        checked = engine.handing_back(gate, read, made)
        return first_of(gate, checked) if part in _OPEN_MAPS else checked
    if kind == "nullable":
        return engine.or_else(made, converted(_none_for_gap))
    return _scalar(made)


def _is_point(part: Core) -> bool:
    """Recognizes a tuple of floats. They come in thousands, so the core tries it alone first."""
    return part["type"] == "tuple" and all(i == {"type": "float"} for i in part["items_schema"])


def _with_every_entry(value: Any, validate: Callable[[Any], Any]) -> Any:
    given = dict(value)  # another thread may add to it
    valid = validate(given)
    if len(valid) < len(given):
        raise engine.refusal(Misfit("two keys of the map are the same in the hint's type"))
    return valid


def _record(made: Core, part: Core) -> Core:
    read = functools.partial(standins.as_fields, _keys_of(part), part["type"] == "model")
    if part["type"] == "model" and part.get("config", {}).get("extra_fields_behavior") == "allow":
        read = functools.partial(_without_any_hidden, read)
    native = _DICT
    if part["type"] != "typed-dict":
        # A validator of the whole input may change its dict, which the tool may return again.
        given = _DICT if part["schema"]["type"] in WITH_FIELDS else engine.after(_DICT, dict.copy)
        native = first_of(instance(part["cls"]), given)
    paths = [path for field in _fields_of(part).values() for path in alias_paths(field) if path[1:]]
    if paths:
        unhidden = functools.partial(masks.unless_on_path, part.get("cls"), paths)
        made = chain(converted(unhidden), made)
    return engine.handing_back(native, read, made)


def _without_any_hidden(read: Callable[[Any], Any], value: Any) -> Any:
    """Reads for a model that allows extras, whose validator may copy all fields of another."""
    kind = type(value)
    return masks.shown_object(value, masks.fields_of(kind)) if is_pydantics(kind) else read(value)


def _scalar(made: Core) -> Core:
    kind = made["type"]
    if kind in ("date", "datetime"):  # pandas' NaT is an instance of both
        exact = getattr(dt, kind)
        return engine.handing_back(by_class({exact: instance(exact)}), _plain, made)
    if kind == "int":  # pydantic would round numpy's as floats
        return first_of(made | {"strict": True}, chain(converted(_plain), made))
    if kind in ("str", "bytes", "bool", "decimal", "timedelta", "literal", "enum"):
        return first_of(made, chain(converted(_text if kind == "str" else _plain), made))
    return made


def _reads_only_its_alias(field: Core) -> bool:
    """Recognizes an optional field with a validation_alias. Its name may be a row's private one."""
    is_optional = field["schema"]["type"] == "default"
    return is_optional and [field.get("serialization_alias")] not in alias_paths(field)


def _fields_of(record: Core) -> dict[str, Core]:
    return fields_by_name(
        next((part for part in inside(record) if part["type"] in WITH_FIELDS), {})
    )


def _keys_of(record: Core) -> list[str]:
    """Lists the keys that a class reads."""
    named = _fields_of(record)
    aliases = (path[0] for field in named.values() for path in alias_paths(field))
    return list(dict.fromkeys((*named, *aliases)))


def _none_for_gap(value: Any) -> None:
    if not standins.is_gap(value):
        raise Misfit("it's no gap")


def _plain(value: Any) -> Any:
    """Gives Python's own value for one of numpy, and for a member of an enum."""
    if type(value).__name__ == "NaTType":
        raise got("datetime", None)
    if type(value).__name__ in ("datetime64", "timedelta64"):  # nanoseconds would be an int
        value = value.astype(f"{value.dtype.kind}8[us]")
    if isinstance(value, memoryview):
        return bytes(value)
    return value.value if isinstance(value, enum.Enum) else without_numpy(value)


def _text(value: Any) -> Any:
    """Gives the text of a UUID, a path or another value that is made from one."""
    return str(value) if isinstance(value, uuid.UUID) else text_of(value) or _plain(value)
