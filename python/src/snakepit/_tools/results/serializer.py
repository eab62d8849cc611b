"""Rewrites pydantic's core schema, so that its JSON mode writes the forms of proto/VALUES.md.

pydantic does the rest: declared, excluded and computed fields, and the author's serializers.
"""

from __future__ import annotations

import contextlib
import datetime as dt
import functools
import sys
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.hints.coreschema import (
    Core,
    children,
    inside,
    is_file_check,
    with_children,
)
from snakepit._tools.results import (
    containers,
    held,
    schemakinds,
)
from snakepit._tools.results.options import Box, Option
from snakepit._tools.results.schemakinds import (
    CLASSES,
    CONTAINERS,
    MAPS,
    SEQUENCES,
    UNIONS,
    UNTYPED,
    WRAPPERS,
    unexpected,
)
from snakepit._values import expired
from snakepit._values.annotations import read_signature
from snakepit._values.contents import Unfaithful
from snakepit._values.libraries import is_secret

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
_ANY: Final[Core] = {"type": "any"}


def serializer_of(schema: Core, dump_model: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Makes a function that serializes in JSON mode, and must run inside held.with_held.

    Args:
        schema: the core schema.
        dump_model: serializes a model that stands where the schema allows anything.
    """
    rewritten = _Rewriter(dump_model).rewrite(schema)
    make = sys.modules["pydantic_core"].SchemaSerializer
    try:
        made = make(rewritten, _CONFIG, _use_prebuilt=False)  # else each class's own one is reused
    except TypeError:  # a version without the parameter, for which _class does the same
        made = make(rewritten, _CONFIG)
    options: dict[str, Any] = {"mode": "json", "by_alias": True, "warnings": False}
    if "fallback" in read_signature(made.to_python).parameters:  # for values of a wrong type
        options["fallback"] = functools.partial(_fallback, dump_model)
    return functools.partial(made.to_python, **options)


def _fallback(dump_model: Callable[[Any], Any], value: Any) -> Any:
    return held.json_value(value.by_valid_option() if type(value) is Box else value, dump_model)


def _through(function: Callable[[Any], Any], then: Core = _ANY) -> Core:
    """Makes a schema that applies a function, and serializes its result by another schema."""
    serialization = {"type": "function-plain", "function": function, "return_schema": then}
    return _ANY | {"serialization": serialization}


def _as_decimal(value: Any) -> Any:
    return Decimal(repr(value)) if type(value) in (int, float) else value


def _as_secret(value: Any) -> Any:
    if value is not None and not is_secret(value):
        msg = f"a field holds a `{type(value).__name__}` in the place of a secret"
        raise Misfit(msg)
    return value


def _reloaded(value: Any) -> Any:
    try:
        expired.reload(value)
    except Unfaithful as e:
        raise Misfit(str(e)) from e
    return value


class _Rewriter:
    def __init__(self, dump_model: Callable[[Any], Any]) -> None:
        self._dump_model = dump_model
        self._json_value = functools.partial(held.json_value, dump_model=dump_model)
        self._anything = _through(self._json_value)
        self._definitions: dict[str, Core] = {}
        # What _classes_in gives for the unions between the present schema and its class.
        self._rivals: tuple[Any, ...] = ()

    def rewrite(self, schema: Core) -> Core:
        """Rewrites a schema. Where it names models, other values are made into one first."""
        options = list(self._options(schema))
        kinds = [o["cls"] for o in options if o["type"] in CLASSES]
        if not kinds or any(o["type"] in UNTYPED for o in options):
            return self._as_given(schema)
        others = [o for o in options if o["type"] not in (*CLASSES, "none")]
        rivals = tuple(filter(None, self._rivals))
        fit = functools.partial(schemakinds.fitted, kinds, others, rivals)
        made = _through(fit, self._as_given(schema))
        return _through(_reloaded, made) if any(map(expired.may_expire, kinds)) else made

    def _classes_in(self, schema: Core, seen: set[str]) -> Iterator[Any]:
        """Gives the outermost classes with fields inside a schema. A TypedDict counts as None."""
        if schema["type"] in (*CLASSES, "typed-dict"):
            yield schema["cls"] if schema["type"] in CLASSES else None
        elif schema["type"] != "definition-ref":
            for child in _fields_of_call(schema) if schema["type"] == "call" else children(schema):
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
        schema = self._list_for_sequence(_without_file_serializer(schema))
        kind = schema["type"]
        if "serialization" in schema and kind not in CLASSES:
            yield _ANY  # a serializer may take anything
        elif kind == "definition-ref":
            yield from self._options(self._definitions[schema["schema_ref"]])
        elif kind in WRAPPERS:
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

    def _has_secret(self, schema: Core, seen: set[str]) -> bool:
        parts = list(inside(schema))
        refs = {part["schema_ref"] for part in parts if part["type"] == "definition-ref"} - seen
        seen |= refs
        below = (self._has_secret(self._definitions[ref], seen) for ref in refs)
        return any(map(_is_secrets_own, parts)) or any(below)

    def _as_given(self, schema: Core) -> Core:
        """Rewrites a schema for a value that goes to it as it is."""
        schema = self._list_for_sequence(_without_file_serializer(schema))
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
        made = self._body(bare) | {"serialization": changed}
        return _through(_as_secret, made) if _is_secrets_own(schema) else made

    def _body(self, schema: Core) -> Core:
        kind = schema["type"]
        if kind == "definitions":
            return self._with_definitions(schema)
        if kind in UNTYPED:
            return self._anything
        if kind in _FORMS:
            return _through(functools.partial(self._form, _FORMS[kind]))
        if kind == "is-instance":
            return _through(functools.partial(self._instance, schema["cls"]))
        if kind == "call":  # a named tuple in older versions, which is a list in their schema
            return self._named_tuple(schema)
        if kind in CLASSES:
            return self._class(schema)
        if kind in UNIONS:
            return self._union(schema)
        if kind in WRAPPERS:
            return with_children(schema, self._as_given)
        made = self._container(schema)
        if self._is_decimal_with_number(schema):
            return with_children(made, functools.partial(_through, _as_decimal))
        return made

    def _is_decimal_with_number(self, schema: Core) -> bool:
        """Reports a field such as ``total: Decimal = 0``, whose default stays a number."""
        is_number = schema["type"] == "default" and type(schema.get("default")) in (int, float)
        return is_number and {o["type"] for o in self._options(schema["schema"])} == {"decimal"}

    def _union(self, schema: Core) -> Core:
        classes = list(self._classes_in(schema, set()))
        is_tagged = schema["type"] == "tagged-union"
        # The option that a tag chooses leaves no instance to another one.
        rivals = [kind for kind in classes if kind is None or not is_tagged]
        with self._among([*self._rivals, *rivals]):
            made = with_children(schema, self._as_given)
        has_secret = self._has_secret(schema, set())
        if not rivals and not has_secret:
            return made  # rewrite has made an instance of one of the classes
        choices = schema["choices"] if is_tagged else dict(enumerate(children(schema)))
        options = {key: self._alone(choice) for key, choice in choices.items()}
        if not is_tagged:
            self._rank(list(options.values()), list(choices.values()))
        openers = iter([option.opener() for option in options.values()])
        opened = with_children(made, lambda choice: _through(next(openers), choice))
        if is_tagged:
            opened["discriminator"] = Box.tag
        box = functools.partial(Box, options, schema.get("discriminator"), has_secret)
        return _through(box, opened)

    def _rank(self, options: list[Option], choices: list[Core]) -> None:
        """Tells each option the narrower ones. pydantic prefers any that fits more exactly."""
        named = [tuple(o["cls"] for o in self._options(c) if o["type"] in CLASSES) for c in choices]
        for option, choice, own in zip(options, choices, named, strict=True):
            others = (kind for kinds in named for kind in kinds if kind not in own)
            option.subclasses = tuple(kind for kind in others if issubclass(kind, own))
            if _is_plain_map(choice) and not self._has_classes(choice):
                rivals = (o for o, c in zip(options, choices, strict=True) if self._has_classes(c))
                option.hiding_maps = [rival for rival in rivals if rival.hides_keys()]

    def _alone(self, choice: Core) -> Option:
        definitions = list(self._definitions.values())
        bare = {key: part for key, part in choice.items() if key != "ref"}
        whole = {"type": "definitions", "definitions": definitions, "schema": bare}
        return Option(whole, functools.partial(serializer_of, dump_model=self._dump_model))

    def _container(self, schema: Core) -> Core:
        """Rewrites a schema with parts. pydantic wouldn't filter a container of another type."""
        kind = schema["type"]
        is_filtered = kind in CONTAINERS and self._has_classes(schema)
        if is_filtered and kind == "generator":
            return _through(containers.as_iterated, self._list_of(schema["items_schema"]))
        if is_filtered and kind in SEQUENCES:
            return self._list_of(schema["items_schema"])
        if is_filtered and _is_open_tuple(schema):
            return self._list_of(schema["items_schema"][0])
        made = with_children(_with_untyped_parts(schema), self.rewrite)
        if kind == "typed-dict":
            fit = functools.partial(containers.as_record, made)
            return made if self._rivals else _through(fit, made)  # an object is for another option
        if not is_filtered:
            return made
        if kind in MAPS:
            return _through(containers.as_dict, made | {"type": "dict"})
        if kind == "named-tuple":
            return _through(functools.partial(containers.as_named_tuple, schema["cls"]), made)
        return _through(functools.partial(containers.as_items, tuple), made)

    def _named_tuple(self, call: Core) -> Core:
        items = [self.rewrite(part) for part in _fields_of_call(call)]
        fit = functools.partial(containers.as_named_tuple, call["function"])
        return _through(fit, {"type": "tuple", "items_schema": items})

    def _list_of(self, items: Core) -> Core:
        as_list = {"type": "list", "items_schema": self.rewrite(items)}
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
            raise unexpected()
        is_datetime = isinstance(value, dt.datetime)  # which is a date too
        return held.form_of(value, dt.datetime if is_datetime else kind)

    def _instance(self, kind: Any, value: Any) -> Any:
        if not isinstance(value, kind):
            raise unexpected()
        return self._json_value(value)


def _without_file_serializer(schema: Core) -> Core:
    """Lets a File pass as an instance. The doors know a file by its content in bytes."""
    if not is_file_check(schema):
        return schema
    return {key: part for key, part in schema.items() if key != "serialization"}


def _fields_of_call(schema: Core) -> list[Core]:
    return [parameter["schema"] for parameter in schema["arguments_schema"]["arguments_schema"]]


def _is_secrets_own(schema: Core) -> bool:
    function = schema.get("serialization", {}).get("function")
    return getattr(function, "__name__", "") in ("_serialize_secret", "_serialize_secret_field")


def _is_plain_map(schema: Core) -> bool:
    """Reports whether a schema has a map, and no serializer of the author."""
    parts = list(inside(schema))
    return any(p["type"] in MAPS for p in parts) and not any("serialization" in p for p in parts)


def _is_open_tuple(schema: Core) -> bool:
    """Reports whether a schema is that of tuple[T, ...]."""
    return schema.get("variadic_item_index") == 0 and len(schema["items_schema"]) == 1


def _with_untyped_parts(schema: Core) -> Core:
    """Says outright that the parts which a schema leaves open may be anything."""
    kind = schema["type"]
    if kind in SEQUENCES:
        return {"items_schema": _ANY} | schema
    if kind in MAPS:
        return {"keys_schema": _ANY, "values_schema": _ANY} | schema
    if kind == "json":
        return {"schema": _ANY} | schema
    if kind == "typed-dict":
        config = schema.get("config", {})
        extra = schema.get("extra_behavior") or config.get("extra_fields_behavior")
        return {"extras_schema": _ANY} | schema if extra == "allow" else schema
    return schema


def _with_extras(schema: Core) -> Core:
    if schema["type"] in WRAPPERS:
        return schema | {"schema": _with_extras(schema["schema"])}
    if schema["type"] != "model-fields":
        return schema
    return {"extras_schema": _ANY} | schema | {"extra_behavior": "allow"}
