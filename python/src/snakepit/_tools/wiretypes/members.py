"""The fields of a class, under the keys and with the types that they have on the wire."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING, Any, Final, Literal

import msgspec
import typing_extensions

from snakepit._tools.hints import MISSING, HintError, Node, Reader, fields
from snakepit._tools.hints.configured import Configured
from snakepit._tools.hints.models import Validated, config_of, is_serializer, paths_of
from snakepit._tools.hints.scalars import Anything
from snakepit._tools.hints.tensors import with_dtype
from snakepit._tools.results.declared import ResultReader

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit._tools.hints.records import Record
    from snakepit._tools.wiretypes.inherited import InheritedAliases

_CONTAINERS: Final = (list, dict, set, frozenset, tuple)


class Member(msgspec.Struct, frozen=True):
    """A field of a class, or a parameter."""

    name: str
    key: str
    node: Node
    default: str = ""
    """What default_of gives; empty for a required field."""
    doc: str = ""
    alias: str = ""
    """The other key that a dict in a result may have for it."""
    synonyms: tuple[str, ...] = ()
    """The keys that the worker reads for it in an argument, the preferred one first."""


def default_of(value: object, factory: object = None) -> str:
    """Classifies a default. Its value stays out of generated code, since it may be a secret."""
    if value is None:
        return "none"
    is_empty = type(value) in _CONTAINERS and not value
    if is_empty or factory in _CONTAINERS:
        return "empty"
    return "absent" if value is MISSING or value is msgspec.UNSET else "other"


def of_record(node: Record, inherited: InheritedAliases, *, output: bool) -> Iterator[Member]:
    """Lists the fields of a class that pydantic doesn't check."""
    config = getattr(node.kind, "__struct_config__", None)
    if config and config.tag_field:
        yield Member(config.tag_field, config.tag_field, Reader().read(Literal[config.tag]))
    factories = _factories_of(node.kind)
    for f in node.fields:
        default = "" if f.required else default_of(f.default, factories.get(f.name))
        synonyms = () if output else (*f.aliases, *inherited.of(node.kind, f.name))
        yield Member(f.name, f.key, f.node, default, synonyms=synonyms)
    for name in sorted(getattr(node, "excluded", ())) if output else ():
        yield Member(name, name, Anything(), "absent")  # only a declared result lacks it


def _factories_of(kind: Any) -> dict[str, object]:
    if dataclasses.is_dataclass(kind):
        return {f.name: f.default_factory for f in dataclasses.fields(kind)}
    if issubclass(kind, msgspec.Struct):
        defaults = zip(kind.__struct_fields__[::-1], kind.__struct_defaults__[::-1], strict=False)
    else:
        found = getattr(kind, "__attrs_attrs__", ())
        defaults = zip((a.name for a in found), (a.default for a in found), strict=True)
    return {name: getattr(default, "factory", None) for name, default in defaults}


def of_model_argument(node: Validated) -> Iterator[Member]:
    """Lists the fields that pydantic reads."""
    for name, info, hint in _declarations(node, Reader()):
        keys = (*(path[0] for path in paths_of(info) if len(path) == 1), name)
        read = Reader().read(str) if is_json_text(info.metadata) else hint
        default = _default_in(node, name, info)
        yield Member(name, keys[0], read, default, info.description or "", synonyms=keys)


def is_json_text(metadata: Any) -> bool:
    """Reports whether a hint is pydantic's Json[T], which takes a text and makes a T of it."""
    return any(type(part).__name__ == "Json" for part in metadata)


def of_model_result(node: Validated, *, aliases: bool) -> Iterator[Member]:
    """Lists the fields that model_dump gives in its mode for Python."""
    is_model = hasattr(node.kind, "model_dump")
    by_alias = aliases or (is_model and config_of(node.kind).get("serialize_by_alias"))
    by_alias = by_alias and not isinstance(node, Configured)
    for name, info, hint in _declarations(node, ResultReader()):
        if info.exclude:
            continue
        key = (info.serialization_alias if by_alias else None) or name
        default = "absent" if getattr(info, "exclude_if", None) else _default_in(node, name, info)
        dumped = _serialized(node.kind, name, info.metadata) or hint
        other = name if key != name else info.serialization_alias or ""
        yield Member(name, key, dumped, default, info.description or "", other)
    for name, computed in _decorators(node.kind, "computed_fields").items():
        key = (computed.info.alias if by_alias else None) or name
        dumped = _serialized(node.kind, name, ()) or _returned(computed.func, computed.info)
        yield Member(
            name, key, dumped, "" if is_model else "absent", computed.info.description or ""
        )


def has_model_serializer(kind: Any) -> bool:
    """Reports whether the author's code decides the whole form of a model's dump."""
    return any(_runs(found.info) for found in _decorators(kind, "model_serializers").values())


def _declarations(node: Validated, reader: Reader) -> Iterator[tuple[str, Any, Node]]:
    """Lists a model's fields, and reads again those that name a class defined after the model."""
    if hasattr(node.kind, "model_rebuild"):
        node.kind.model_rebuild(raise_errors=False)
    for name, earlier, hint in node.declarations():
        info = getattr(node.kind, "__pydantic_fields__", {}).get(name, earlier)
        try:
            read = hint if hint and info is earlier else reader.read(info.annotation)
        except HintError:  # pydantic may know what the SDK doesn't
            read = Anything()
        yield name, info, with_dtype(read, info.metadata)


def _default_in(node: Validated, name: str, info: Any) -> str:
    if not info.is_required():
        return default_of(info.default, info.default_factory)
    listed = fields.listed(node.kind, node.hints) if isinstance(node, Configured) else ()
    return next((default_of(d) for n, _, d, needed in listed if n == name and not needed), "")


def _decorators(kind: Any, group: str) -> dict[str, Any]:
    return getattr(getattr(kind, "__pydantic_decorators__", None), group, {})


def _runs(serializer: Any) -> bool:
    return not getattr(serializer, "when_used", "").startswith("json")


def _serialized(kind: Any, name: str, metadata: Any) -> Node | None:
    """Gives the hint of what a field's serializer makes; None if no serializer runs."""
    found = [(getattr(part, "func", None), part) for part in metadata if changes_dump(part)]
    running = (d for d in _decorators(kind, "field_serializers").values() if _runs(d.info))
    found += [(d.func, d.info) for d in running if {name, "*"} & set(d.info.fields)]
    if not found:
        return None
    # The serializers of a dataclass run only while it's inside a model.
    return _returned(*found[-1]) if hasattr(kind, "model_dump") else Anything()


def changes_dump(part: object) -> bool:
    """Reports whether a part of Annotated may give a value another type in model_dump."""
    return is_serializer(part) and _runs(part) and not type(part).__name__.startswith("Encoded")


def _returned(function: Any, info: Any) -> Node:
    hint: Any = getattr(info, "return_type", MISSING)
    try:
        if hint is MISSING or type(hint).__name__ == "PydanticUndefinedType":
            hint = typing_extensions.get_type_hints(function, include_extras=True)["return"]
        if getattr(info, "when_used", "") == "unless-none":
            hint = hint | None
    except (NameError, TypeError, KeyError):  # there's no return hint that can be resolved
        return Anything()
    return ResultReader().read(hint)
