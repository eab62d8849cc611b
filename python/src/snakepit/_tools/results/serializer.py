"""Rewrites pydantic's core schema, so that its JSON mode writes the forms of proto/VALUES.md.

pydantic does the rest: declared, excluded and computed fields, and the author's serializers.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime as dt
import functools
import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.coreschema import (
    Core,
    children,
    is_pydantics,
    is_root_model,
    with_children,
)
from snakepit._tools.results import containers, dicts, expired, held, masks, sources
from snakepit._tools.results.traits import is_only_a_record

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

_CONFIG: Final = {"ser_json_inf_nan": "constants"}  # else a NaN becomes None
_FORMS: Final[dict[str, type]] = {
    "datetime": dt.datetime,
    "date": dt.date,
    "time": dt.time,
    "timedelta": dt.timedelta,
    "bytes": bytes,
    "complex": complex,
}
_CLASSES: Final = ("model", "dataclass")
_UNIONS: Final = ("union", "tagged-union")
# These serialize a value as the schemas inside them do.
_WRAPPERS: Final = ("function-before", "function-after", "function-wrap", "nullable", *_UNIONS)
_UNTYPED: Final = ("any", "function-plain", "is-subclass", "callable")
_SEQUENCES: Final = ("list", "set", "frozenset", "deque", "generator")
_MAPS: Final = ("dict", "ordered-dict", "frozendict")
_CONTAINERS: Final = (*_SEQUENCES, *_MAPS, "tuple", "named-tuple")
_SCALARS: Final = ("str", "int", "float", "bool", "literal", "enum", "decimal", "uuid", *_FORMS)
_OPAQUE: Final = ("is-instance", "chain", "lax-or-strict", "json-or-python", "custom-error")
_ANY: Final[Core] = {"type": "any"}


def serializer_of(schema: Core, dump_model: Callable[[Any], Any], way: dicts.Way) -> Any:
    """Makes a SchemaSerializer for JSON mode, which must run inside held.with_held.

    Args:
        schema: the core schema.
        dump_model: serializes a model that stands where the schema allows anything.
        way: serializes a dict in a model's place.
    """
    rewritten = _Rewriter(dump_model, way).rewrite(schema)
    make = sys.modules["pydantic_core"].SchemaSerializer
    try:
        return make(rewritten, _CONFIG, _use_prebuilt=False)  # else each class's own one is reused
    except TypeError:  # a version without the parameter, for which _class does the same
        return make(rewritten, _CONFIG)


def _through(function: Callable[[Any], Any], then: Core = _ANY) -> Core:
    """Makes a schema that applies a function, and serializes its result by another schema."""
    serialization = {"type": "function-plain", "function": function, "return_schema": then}
    return _ANY | {"serialization": serialization}


def _unexpected() -> Exception:
    """Makes the exception at which a union tries its next option."""
    return sys.modules["pydantic_core"].PydanticSerializationUnexpectedValue("")  # type: ignore[no-any-return]


class _Rewriter:
    def __init__(self, dump_model: Callable[[Any], Any], way: dicts.Way) -> None:
        self._way = way
        self._json_value = functools.partial(held.json_value, dump_model=dump_model)
        self._anything = _through(self._json_value)
        self._definitions: dict[str, Core] = {}
        # What _classes_in gives for the unions between the present schema and its class.
        self._rivals: tuple[Any, ...] = ()

    def rewrite(self, schema: Core) -> Core:
        """Rewrites a schema. Where it names models, other values are made into one first."""
        options = list(self._options(schema))
        kinds = [o["cls"] for o in options if o["type"] in _CLASSES]
        if not kinds or any(o["type"] in _UNTYPED for o in options):
            return self._as_given(schema)
        others = [o for o in options if o["type"] not in (*_CLASSES, "none")]
        fit = functools.partial(
            _fitted, kinds, others, tuple(filter(None, self._rivals)), self._stand_in
        )
        if any(map(expired.may_expire, kinds)):
            return _through(lambda value: fit(expired.reloaded(value)), self._as_given(schema))
        return _through(fit, self._as_given(schema))

    def _stand_in(self, value: Any, kinds: list[Any]) -> Any:
        """Gives an instance for a value of another class, or else the finished JSON."""
        if not isinstance(value, Mapping):
            return sources.as_model(value, kinds)
        made = dicts.fitted(value, kinds, self._way)
        return self._json_value(made) if type(made) is dict else made

    def _classes_in(self, schema: Core, seen: set[str]) -> Iterator[Any]:
        """Gives the outermost classes with fields inside a schema. A TypedDict counts as None."""
        if schema["type"] in (*_CLASSES, "typed-dict"):
            yield schema["cls"] if schema["type"] in _CLASSES else None
        elif schema["type"] != "definition-ref":
            for child in children(schema):
                yield from self._classes_in(child, seen)
        elif schema["schema_ref"] not in seen:
            seen.add(schema["schema_ref"])
            yield from self._classes_in(self._definitions[schema["schema_ref"]], seen)

    @contextlib.contextmanager
    def _among(self, rivals: Iterable[Any]) -> Iterator[None]:
        before, self._rivals = self._rivals, tuple(rivals)
        yield
        self._rivals = before

    def _options(self, schema: Core) -> Iterator[Core]:
        """Gives the schemas of which a value must fit one, without wrappers and references."""
        schema = self._list_for_sequence(schema)
        kind = schema["type"]
        if "serialization" in schema and kind not in _CLASSES:
            yield _ANY  # a serializer may take anything
        elif kind == "definition-ref":
            yield from self._options(self._definitions[schema["schema_ref"]])
        elif kind in _WRAPPERS:
            for child in children(schema):
                yield from self._options(child)
        else:
            yield schema

    def _list_for_sequence(self, schema: Core) -> Core:
        """Replaces a Sequence of classes, since its serializer skips unknown containers."""
        own = schema.get("serialization", {})
        if getattr(own.get("function"), "__name__", "") != "serialize_sequence_via_list":
            return schema
        items = own.get("schema", _ANY)
        return {"type": "list", "items_schema": items} if self._has_classes(items) else schema

    def _has_classes(self, schema: Core) -> bool:
        return bool(list(self._classes_in(schema, set())))

    def _as_given(self, schema: Core) -> Core:
        """Rewrites a schema for a value that goes to it as it is."""
        schema = self._list_for_sequence(schema)
        bare = {k: v for k, v in schema.items() if k not in ("serialization", "ref")}
        own = schema.get("serialization")
        if own is None:
            return self._body(bare)
        if own["type"] == "any":
            return self._anything
        if own["type"] not in ("function-plain", "function-wrap"):
            return with_children(schema, self._as_given) if "schema" in own else schema
        if type(getattr(own["function"], "__self__", None)).__name__ == "EncodedBytes":
            return schema  # the bytes that it gives are base64 already
        changed = own | {"return_schema": self.rewrite(own.get("return_schema", _ANY))}
        if own["type"] == "function-wrap":
            handled = self.rewrite(own.get("schema", bare))
            return _ANY | {"serialization": changed | {"schema": handled}}
        return self._body(bare) | {"serialization": changed}

    def _body(self, schema: Core) -> Core:
        kind = schema["type"]
        if kind == "definitions":
            return self._with_definitions(schema)
        if kind in _UNTYPED:
            return self._anything
        if kind in _FORMS:
            return _through(functools.partial(self._form, _FORMS[kind]))
        if kind == "is-instance":
            return _through(functools.partial(self._instance, schema["cls"]))
        if kind == "call":  # a named tuple in older versions, which is a list in their schema
            return _through(lambda value: self._json_value(tuple(value)))
        if kind in _CLASSES:
            return self._class(schema)
        if kind in _UNIONS:
            with self._among([*self._rivals, *self._classes_in(schema, set())]):
                return with_children(schema, self._as_given)
        if kind in _WRAPPERS:
            return with_children(schema, self._as_given)
        return self._container(schema)

    def _container(self, schema: Core) -> Core:
        """Rewrites a schema with parts. pydantic wouldn't filter a container of another type."""
        kind = schema["type"]
        is_filtered = kind in _CONTAINERS and self._has_classes(schema)
        if is_filtered and kind == "generator":
            return _through(containers.as_iterated, self._list_of(schema["items_schema"]))
        if is_filtered and kind in _SEQUENCES:
            return self._list_of(schema["items_schema"])
        if is_filtered and _is_open_tuple(schema):
            return self._list_of(schema["items_schema"][0])
        made = with_children(_with_untyped_parts(schema), self.rewrite)
        if kind == "typed-dict":
            fit = functools.partial(containers.as_record, made["fields"])
            return made if self._rivals else _through(fit, made)  # an object is for another option
        if not is_filtered:
            return made
        if kind in _MAPS:
            return _through(containers.as_dict, made | {"type": "dict"})
        if kind == "named-tuple":
            return _through(functools.partial(containers.as_named_tuple, schema["cls"]), made)
        return _through(functools.partial(containers.as_items, tuple), made)

    def _list_of(self, items: Core) -> Core:
        as_list = {"type": "list", "items_schema": self.rewrite(items)}
        if all(map(_has_parts, self._options(items))):
            return _through(containers.as_records, as_list)
        return _through(functools.partial(containers.as_items, list), as_list)

    def _with_definitions(self, schema: Core) -> Core:
        self._definitions |= {d["ref"]: d for d in schema["definitions"]}
        definitions = [self._as_given(d) | {"ref": d["ref"]} for d in schema["definitions"]]
        return schema | {"definitions": definitions, "schema": self.rewrite(schema["schema"])}

    def _class(self, schema: Core) -> Core:
        config = schema.get("config", {})
        fields = schema["schema"]
        if config.get("extra_fields_behavior") == "allow":
            fields = _with_extras(fields)
        with self._among(()):
            made = schema | {"schema": self.rewrite(fields), "config": config | _CONFIG}
        # For a class's schema in any other place, pydantic 2.11 reuses the class's own serializer.
        return _ANY | {"serialization": made}

    def _form(self, kind: type, value: Any) -> Any:
        if not isinstance(value, kind):
            raise _unexpected()
        is_datetime = isinstance(value, dt.datetime)  # which is a date too
        return held.form_of(value, dt.datetime if is_datetime else kind)

    def _instance(self, kind: Any, value: Any) -> Any:
        if not isinstance(value, kind):
            raise _unexpected()
        return self._json_value(value)


def _has_parts(schema: Core) -> bool:
    """Reports whether a schema is that of a record, a container or None."""
    if schema["type"] in _CLASSES and is_pydantics(schema["cls"]):
        return is_only_a_record(schema["cls"])
    return schema["type"] in (*_CLASSES, *_CONTAINERS, "typed-dict", "none")


def _is_open_tuple(schema: Core) -> bool:
    """Reports whether a schema is that of tuple[T, ...]."""
    return schema.get("variadic_item_index") == 0 and len(schema["items_schema"]) == 1


def _with_untyped_parts(schema: Core) -> Core:
    """Says outright that the parts which a schema leaves open may be anything."""
    kind = schema["type"]
    if kind in _SEQUENCES:
        return {"items_schema": _ANY} | schema
    if kind in _MAPS:
        return {"keys_schema": _ANY, "values_schema": _ANY} | schema
    if kind == "json":
        return {"schema": _ANY} | schema
    if kind == "typed-dict":
        config = schema.get("config", {})
        extra = schema.get("extra_behavior") or config.get("extra_fields_behavior")
        return {"extras_schema": _ANY} | schema if extra == "allow" else schema
    return schema


def _with_extras(schema: Core) -> Core:
    if schema["type"] in _WRAPPERS:
        return schema | {"schema": _with_extras(schema["schema"])}
    if schema["type"] != "model-fields":
        return schema
    return {"extras_schema": _ANY} | schema | {"extra_behavior": "allow"}


def _fitted(
    kinds: list[Any],
    others: list[Core],
    rivals: tuple[Any, ...],
    stand_in: Callable[[Any, list[Any]], Any],
    value: Any,
) -> Any:
    """Gives an instance of one of the classes, unless one of the other options is for the value.

    An instance of a rival is for another option of a union further out, as in list[A] | list[B].
    """
    if type(value) in kinds or type(value) in rivals or value is None:
        return value
    for base in type(value).__mro__:
        if base in kinds:
            return masks.masked_instance(value, base)
    if isinstance(value, (*kinds, *rivals)):
        return value
    is_root = any(is_root_model(kind) for kind in kinds)
    if sources.has_no_fields(value) and (others or not is_root):
        return value
    if any(_is_for(option, value) for option in others):
        return value
    return stand_in(value, kinds)


def _is_for(option: Core, value: Any) -> bool:
    """Reports whether an option that is no class may be meant for a value that may have fields."""
    if isinstance(value, Mapping):
        return option["type"] in (*_MAPS, "typed-dict", *_OPAQUE)
    is_record = is_pydantics(type(value)) or dataclasses.is_dataclass(value)
    return (not is_record and option["type"] not in _SCALARS) or option["type"] in _OPAQUE
