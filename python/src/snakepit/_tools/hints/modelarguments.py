"""Rewrites pydantic's schema of a hint, so that it takes what callers send.

That is the forms of proto/VALUES.md, a field's name beside its alias, and lists for an array. Plain
classes inside the hint refuse unknown keys. Everything else is by pydantic's own rules.
"""

from __future__ import annotations

import datetime as dt
import functools
from typing import TYPE_CHECKING, Any, Final

from snakepit._api.file import File
from snakepit._tools.hints import engine, sending
from snakepit._tools.hints.compiler import with_names
from snakepit._tools.hints.configured import Configured
from snakepit._tools.hints.coreschema import (
    WITH_FIELDS,
    WITH_ITEMS,
    Core,
    inside,
    is_encoding,
    with_children,
)
from snakepit._tools.hints.engine import TEXT, chain, converted, first_of, instance
from snakepit._tools.hints.instanceschema import Place, closed_classes, is_made, nodes_for
from snakepit._tools.hints.node import Misfit
from snakepit._tools.hints.owninit import with_own_init
from snakepit._tools.hints.scalars import KINDS, Scalar, without_numpy

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.hints.models import Validated
    from snakepit._tools.hints.node import Node

_TEXT_IN_JSON: Final = ("date", "datetime", "time", "timedelta", "decimal", "uuid", "fraction")
_CONTAINERS: Final = (
    *WITH_ITEMS,
    *("named-tuple", "ordered-dict", "counter"),
    *("model", "dataclass", "enum", "lax-or-strict"),
)
"""In strict mode these would take only their own instances, which callers can't send."""


class ModelArguments:
    """Rewrites the parts of one hint's schema."""

    def __init__(self, root: Validated, compile_node: Callable[[Node], Core]) -> None:
        self._root = root
        self._compile = compile_node
        self._closed = closed_classes(root)

    def rewrite(self, schema: Core) -> Core:
        """Rewrites the hint's schema, or one of its definitions."""
        return self._part(schema, Place.of(self._root), {})

    def _part(self, part: Core, place: Place, config: Core) -> Core:
        part = {key: item for key, item in part.items() if key != "serialization"}
        if part["type"] == "json" or is_encoding(part):
            return part  # it reads the text itself
        if part["type"] in ("model", "dataclass", "typed-dict"):
            config = part.get("config", {}) | {"cls": part.get("cls")}
        made = place.with_children(part, lambda child, inner: self._part(child, inner, config))
        if made["type"] in WITH_FIELDS:
            return self._fields(made, config)
        if made["type"] == "is-instance":
            options = [self._compile(n) for n in nodes_for(made, place) if is_made(n)]
            return first_of(made, *options) if options else made
        if made["type"] == "function-before" and made["schema"].get("cls") is File:
            return chain(converted(_with_only_keys_of_file), made)
        if made["type"] == "default" and _checks_text_as_bytes(part, config):
            return made | {"default": made["default"].encode()}  # it's no base64
        made = _with_forms(made, config)
        return with_own_init(made, _readers(config)) if made.get("custom_init") else made

    def _fields(self, fields: Core, config: Core) -> Core:
        kind = config.get("cls")
        if kind in self._closed:
            fields = fields | {"extra_behavior": "forbid"}
        if isinstance(self._root, Configured) and kind is self._root.kind:
            fields = with_children(
                fields, functools.partial(self._converted_first, self._root, fields)
            )
        return with_names(fields) if config.get("validate_by_alias", True) else fields

    def _converted_first(self, root: Configured, fields: Core, field: Core) -> Core:
        """Gives a field of a plain class the strictness that it has without pydantic's config."""
        listed = fields["fields"]
        names = (name for name, f in listed.items() if f is field) if type(listed) is dict else ()
        node = root.converting_field(field.get("name") or next(iter(names), ""))
        if node is None or "schema" not in field:
            return field
        inner = field["schema"]
        has_default = inner["type"] == "default"
        own = inner["schema"] if has_default else inner
        # pydantic would check an Iterable lazily, and it could then be read only once.
        made = chain(self._compile(node), *([] if own["type"] == "generator" else [own]))
        return field | {"schema": inner | {"schema": made} if has_default else made}


def _with_only_keys_of_file(value: Any) -> Any:
    """Refuses what the schema of a File forbids, and its own validator would pass over."""
    for key in value if type(value) is dict else ():
        if key not in File.__struct_encode_fields__:
            msg = f"Object contains unknown field `{str(key)[:64]}`"
            raise Misfit(msg)
    return value


def _checks_text_as_bytes(default: Core, config: Core) -> bool:
    """Recognizes a text that is validated as the default of a field for bytes."""
    is_validated = default.get("validate_default", config.get("validate_default"))
    if not is_validated or type(default.get("default")) is not str:
        return False
    kinds = {part["type"] for part in inside(default)}
    return "bytes" in kinds and "str" not in kinds


def _with_forms(part: Core, config: Core) -> Core:
    kind, is_strict = part["type"], part.get("strict", config.get("strict", False))
    if kind == "bytes" and "val_json_bytes" not in config:
        return engine.handing_back(instance(bytes), functools.partial(_read, bytes), part)
    if kind == "complex":
        return engine.handing_back(instance(complex), functools.partial(_read, complex), part)
    if kind == "int" or (is_strict and kind in ("float", "bool")):
        return engine.handing_back({"type": kind, "strict": True}, _number, part)
    lax = part | {"strict": False}
    if kind in ("literal", "enum"):
        return first_of(lax, chain(converted(_number), lax))
    if is_strict and kind in _TEXT_IN_JSON:
        part = first_of(chain(TEXT, lax), part)
    if kind in ("datetime", "time"):
        return first_of(part, chain(converted(functools.partial(_zoned, getattr(dt, kind))), part))
    return lax if is_strict and kind in _CONTAINERS else part


def _readers(config: Core) -> dict[str, Callable[[Any], Any]]:
    """Gives what reads the forms that pydantic doesn't know, by the type of their schema."""
    read = (complex,) if "val_json_bytes" in config else (complex, bytes)
    readers = {kind.__name__: functools.partial(_read, kind) for kind in read}
    return {**readers, **{k.__name__: functools.partial(_zoned, k) for k in (dt.datetime, dt.time)}}


def _read(kind: type, value: Any) -> Any:
    """Reads base64 for bytes, and a map for a complex number."""
    if isinstance(value, (str, memoryview) if kind is bytes else dict):
        return sending.convert(Scalar(kind, KINDS[kind]), value)
    return value


def _number(value: Any) -> Any:
    """Reads a quoted number, and numpy's integer, which pydantic would round as a float."""
    if type(value) is str:
        return sending.current.get().quoted.get(value, value)
    return without_numpy(value)


def _zoned(kind: type, value: Any) -> Any:
    """Reads a text that ends with the name of a zone, and leaves any other value to pydantic."""
    if type(value) is not str or not value.endswith("]"):
        return value
    try:
        return sending.convert(Scalar(kind, KINDS[kind]), value)
    except Misfit:
        return value
