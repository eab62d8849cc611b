"""Compiles a return hint into the core schema that pydantic would make of it, where it knows it.

The same schema validates a result and serializes it. A dataclass stays an instance in between, and
the other classes with fields become dicts.
"""

from __future__ import annotations

import dataclasses
import datetime as dt
import decimal
import enum
import functools
import uuid
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._tools.hints import Misfit, Node, engine
from snakepit._tools.hints.arrays import NumpyArray
from snakepit._tools.hints.choices import Choice
from snakepit._tools.hints.classes import Made
from snakepit._tools.hints.compiler import Compiler, read_by
from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.coreschema import has_own_dump, with_children
from snakepit._tools.hints.engine import ANY, chain, converted, first_of, instance
from snakepit._tools.hints.instanceschema import Place, nodes_for
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.node import Leaf, has_fields, options_of, reachable
from snakepit._tools.hints.reader import Alias
from snakepit._tools.hints.scalars import Anything, Scalar, without_numpy
from snakepit._tools.hints.shapes import check_shape
from snakepit._tools.hints.tensors import Tensor
from snakepit._tools.hints.unions import OneOf
from snakepit._tools.results import standins, unfiltered
from snakepit._tools.results.declared import Declared, Starred
from snakepit._tools.results.serializer import CHECKED, OWN_DUMP, through
from snakepit._tools.results.validator import validation_of
from snakepit._values import decode, encode
from snakepit._values.frames import frame_of
from snakepit._values.write import with_its_type
from snakepit.errors import InvalidResultError

if TYPE_CHECKING:
    from snakepit._tools.hints.coreschema import Core
    from snakepit._tools.hints.fields import Field

_SCALARS: Final[dict[Any, Core]] = {
    type(None): {"type": "none"},
    decimal.Decimal: {"type": "decimal", "allow_inf_nan": True},
    uuid.UUID: {"type": "uuid"},
    **{kind: {"type": kind.__name__} for kind in (bool, int, float, complex, str, bytes)},
    **{kind: {"type": kind.__name__} for kind in (dt.datetime, dt.date, dt.time, dt.timedelta)},
}


class ResultCompiler(Compiler):
    """Compiles one return hint."""

    def __init__(self, *, checks: bool, own_class: type | None = None) -> None:
        """Makes it.

        Args:
            checks: the knob check_results. Without it, only what declares fields is compiled.
            own_class: the hint is this class, and the value is an instance of no other.
        """
        super().__init__()
        self._checks = checks
        self._own_class = own_class

    @override
    def of(self, node: Node) -> Core:
        if self._checks:
            return self._compiled(node)
        nodes = reachable(node, through_validators=True)
        if not any(isinstance(part, Declared | Validated) for part in nodes):
            return ANY
        return {"type": "nullable", "schema": self._compiled(node)}

    def _compiled(self, node: Node) -> Core:
        match node:
            case Anything():
                return ANY
            case Scalar() if node.hint in _SCALARS:
                return _SCALARS[node.hint]
            case Choice() if node.options:
                return _choice(node)
            case Leaf():
                fits = functools.partial(fitting, node)
                return converted(fits) | {"serialization": CHECKED | {"function": fits}}
            case Made():
                return first_of(instance(node.kind), self.of(node.base)) | {"serialization": ANY}
            case Constrained():
                return self._constrained(node)
            case Alias():
                return self._shared(node, lambda: self.of(node.target))
            case Starred():
                places = {"type": "tuple", "items_schema": [*map(self.of, node.places)]}
                is_open = node.repeated is not None
                return places | {"variadic_item_index": node.repeated} if is_open else places
            case Sequence():
                return self._sequence(node)
            case FixedTuple():
                return {"type": "tuple", "items_schema": [*map(self.of, node.items)]}
            case Map():
                return self._map(node)
            case Declared():
                return self._shared(node, lambda: self._record(node))
            case OneOf():
                return self._union(node)
            case Validated():
                return self._shared(node, lambda: self._validated(node))
        raise NotImplementedError(node)

    def _sequence(self, node: Sequence) -> Core:
        item = self.of(node.item)
        if node.omits_misfits:
            item = {"type": "default", "schema": item, "on_error": "omit"}
        if node.make is tuple:
            return {"type": "tuple", "items_schema": [item], "variadic_item_index": 0}
        is_set = node.make in (set, frozenset) and not has_fields(node.item)
        kind = node.make.__name__ if node.make is not None and is_set else "list"
        return {"type": kind, "items_schema": item, "fail_fast": True}

    def _map(self, node: Map) -> Core:
        key = ANY if has_fields(node.key) else self.of(node.key)  # a dict can't be a key
        entries = {"type": "dict", "keys_schema": key, "values_schema": self.of(node.value)}
        if not _is_open_map(node):
            return entries
        return engine.or_else(entries, converted(_as_frame)) | {"serialization": entries}

    def _record(self, node: Declared) -> Core:
        fields = {f.key: self._field(node, f) for f in node.fields}
        if self._checks and _is_serialized_as_it_is(node):
            listed = [f | {"type": "dataclass-field", "name": name} for name, f in fields.items()]
            return {
                "type": "dataclass",
                "cls": node.kind,
                "fields": list(fields),
                "slots": any("__slots__" in vars(base) for base in node.kind.__mro__),
                "schema": {"type": "dataclass-args", "dataclass_name": node.name, "fields": listed},
            }
        tags = {key: _tag_field(tag) for key, tag in node.tag.items()}
        hidden = {"type": "typed-dict-field", "schema": ANY, "required": False}
        fields |= dict.fromkeys(node.excluded if node.is_open else (), hidden | _EXCLUDED)
        behavior = "allow" if node.is_open else "ignore"
        schema = {"type": "typed-dict", "fields": tags | fields, "extra_behavior": behavior}
        if issubclass(node.kind, tuple):
            named = functools.partial(_by_places, list(fields))
            return engine.handing_back(instance(dict), named, schema)
        return schema

    def _field(self, record: Declared, field: Field) -> Core:
        # Even without checks, a tag decides which option of a union gets a value.
        schema = (
            self._compiled(field.node) if isinstance(field.node, Choice) else self.of(field.node)
        )
        if dataclasses.is_dataclass(record.kind) and schema["type"] in ("int", "float"):
            schema = schema | {"serialization": _number(schema)}
        factory = record.defaults.get(field.name)
        if factory is not None:
            schema = {"type": "default", "schema": schema, "default_factory": factory}
        alias = record.aliases.get(field.key, field.key)
        made = {
            "type": "typed-dict-field",
            "schema": schema,
            "required": field.required and factory is None and self._checks,
            **read_by(field.key, (field.name, field.key, alias)),
        }
        if field.name in record.omitted_if:
            made["serialization_exclude_if"] = record.omitted_if[field.name]
        return made if alias == field.key else made | {"serialization_alias": alias}

    def _union(self, node: OneOf) -> Core:
        """A class that validates a value gets it before an option that would take all its keys."""
        options = [option for option in node.options if option.name != "null"]
        mode = "left_to_right" if node.is_in_order else "smart"
        closed = [o for o in options if has_fields(o)]
        schema = self._choices(node, options, mode)
        if closed and len(closed) < len(options) and not node.is_in_order:
            others = [option for option in options if option not in closed]
            first = self._choices(node, closed, mode)
            first["choices"] = [
                (_unless_emptied(option, choice), label)
                for option, (choice, label) in zip(closed, first["choices"], strict=True)
            ]
            rest = (first, self._choices(node, others, mode))
            schema = schema | {
                "mode": "left_to_right",
                "choices": [(c, engine.LABEL) for c in rest],
            }
        own = {kind: self.of(o) for o in reversed(options) if (kind := _class_of(o)) is not None}
        if own and len(options) > 1:
            schema = first_of(engine.by_class(own), schema)
        sent = [*map(self.of, sorted(options, key=lambda option: option not in closed))]
        plain = sent[0] if len(sent) == 1 else {"type": "union", "choices": sent}
        schema = schema | {"serialization": plain}
        return (
            {"type": "nullable", "schema": schema} if len(options) < len(node.options) else schema
        )

    def _validated(self, node: Validated) -> Core:
        schema = self._embedded(node, lambda part: self._filtering(part, Place.of(node)))
        if node.is_annotated and node.serializes and not unfiltered.validator_in(node.hint):
            return engine.around(schema, functools.partial(_unless_it_reads_only_input, node))
        if node.is_annotated:
            return schema if node.serializes else self._with_own_dumps(schema)
        return self._dumped_by(node.kind, schema)

    def _dumped_by(self, kind: Any, schema: Core) -> Core:
        if has_own_dump(kind) and kind is not self._own_class:
            return chain(schema) | {"serialization": OWN_DUMP | {"cls": kind}}
        return schema

    def _with_own_dumps(self, part: Core) -> Core:
        """Finds the outermost models in an annotated hint, whose model_dump is to be called."""
        inner = self._definitions.get(part.get("schema_ref", ""), part)
        while inner is not part and inner["type"].startswith("function-") and "schema" in inner:
            inner = inner["schema"]
        if inner["type"] == "model":
            return self._dumped_by(inner["cls"], part)
        return with_children(part, self._with_own_dumps)

    def _filtering(self, part: Core, place: Place) -> Core:
        """Gives a serializer to each class that pydantic doesn't know, such as Collection[User]."""
        if part["type"] == "model" and part["cls"] is self._own_class:
            part = part | {"config": part.get("config", {}) | {"polymorphic_serialization": False}}
        if part["type"] != "is-instance" or "serialization" in part:
            return place.with_children(part, self._filtering)
        node = next(filter(has_fields, nodes_for(part, place)), None)
        if node is None:
            return part
        compiled = functools.cache(lambda: validation_of(ResultCompiler(checks=True).whole(node)))

        def validate(value: Any) -> Any:
            return compiled()(value)

        return part | {"serialization": through(validate, self.of(node))}


_EXCLUDED: Final = {"serialization_exclude": True}


def _choice(node: Choice) -> Core:
    members = [made for _, made in node.options]
    if isinstance(node.hint, enum.EnumType):
        return {"type": "enum", "cls": node.hint, "members": members}
    return {"type": "literal", "expected": members}


def _number(schema: Core) -> Core:
    """Serializes a number that nothing has validated. pydantic would leave True for an int."""

    def as_hinted(value: Any) -> Any:
        plain = without_numpy(value)
        return (
            (int if schema["type"] == "int" else float)(plain) if isinstance(plain, int) else plain
        )

    return {"type": "union", "choices": [schema, through(as_hinted, schema)]}


def _unless_it_reads_only_input(node: Validated, value: Any, validate: Any) -> Any:
    """A parser and a serializer make a type for both ways, and the parser may take only a text."""
    try:
        return validate(value)
    except (TypeError, AttributeError):
        options = options_of(node, lambda option: isinstance(option, Made))
        if not any(option.holds(value) for option in options):
            raise
        return value


def _tag_field(tag: Any) -> Core:
    schema = {"type": "default", "schema": {"type": "literal", "expected": [tag]}, "default": tag}
    return {"type": "typed-dict-field", "schema": schema, "required": False}


def _by_places(keys: list[str], value: Any) -> Any:
    """Names the items of a plain tuple or list that stands for a named tuple."""
    is_row = type(value) in (list, tuple) and len(value) == len(keys)
    return dict(zip(keys, value, strict=True)) if is_row else value


def fitting(node: Leaf, value: Any) -> Any:
    """Checks a value for a hint that the core doesn't know, and leaves it its own type."""
    array = node.array if isinstance(node, Tensor) else node
    if isinstance(array, NumpyArray):
        check_shape(array.sizes, value)
        if _has_kind_of_dtype(array, value):
            return value
    if isinstance(node, Scalar):
        return with_its_type(node.convert(value, {}))
    if not node.holds(value):
        try:
            node.convert(value, {})
        except Misfit:
            if standins.has_no_fields(value):
                raise
            node.convert(_as_sent(node, value), {})  # a tensor is sent as an array, for example
    return value


def _has_kind_of_dtype(node: NumpyArray, value: Any) -> bool:
    """Tells without a copy that an array fits, since its floats or its smaller numbers do."""
    if type(value).__name__ != "ndarray" or node.dtype is None:
        return False
    return value.dtype.kind == node.dtype.kind == "f" or bool(value.dtype <= node.dtype)


def _as_sent(node: Leaf, value: Any) -> Any:
    try:
        return decode(encode(value, strict=True, tables=True))
    except InvalidResultError:
        return node.convert(value, {})  # raises its Misfit


def _is_open_map(node: Node) -> bool:
    """Reports whether a hint is that of a map with any names and any values."""
    if not isinstance(node, Map) or not isinstance(node.value, Anything):
        return False
    return isinstance(node.key, Anything) or node.key.hint is str


def _as_frame(value: Any) -> Any:
    """Takes a data frame, which is sent as a map of its columns."""
    if type(value).__name__ != "DataFrame" or frame_of(value) is None:
        raise Misfit("it's no frame")
    return value


def _is_serialized_as_it_is(record: Declared) -> bool:
    """Reports whether the serializer can take an instance whose fields nothing has validated."""
    if record.is_typed_dict:
        return False
    left: list[Node] = [record]
    seen = set()
    while left:
        node = left.pop()
        if isinstance(node, Validated) and node.is_annotated:
            if unfiltered.validator_in(node.hint):
                return False
            left += node.alternatives()
        elif isinstance(node, Declared) and _must_become_a_dict(node):
            return False
        if id(node) not in seen and not isinstance(node, Validated):
            seen.add(id(node))
            left += node.parts()
    return True


def _must_become_a_dict(record: Declared) -> bool:
    if not dataclasses.is_dataclass(record.kind):
        return not record.is_typed_dict or any(f.required for f in record.fields)
    return not all(f.required or f.name in record.defaults for f in record.fields)


def _class_of(node: Node) -> type | None:
    """Gives the class whose instances are meant for an option of a union."""
    while isinstance(node, Constrained):
        node = node.base
    if isinstance(node, Declared):
        return None if node.is_typed_dict or node.hint is not node.kind else node.kind
    return node.hint if isinstance(node, Scalar) else None


def _unless_emptied(option: Node, schema: Core) -> Core:
    """Leaves a dict to the other options if a class would take none of its keys."""
    classes = options_of(option)
    if not all(node.drops_keys for node in classes):
        return schema
    keys = {key for node in classes for key in node.field_keys()}

    def with_a_field(value: Any) -> Any:
        if type(value) is dict and value and keys.isdisjoint(value):
            msg = f"Expected `{option.name}`, got a `dict` with other fields and none of its own"
            raise Misfit(msg)
        return value

    return chain(converted(with_a_field), schema)
