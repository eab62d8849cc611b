"""Compiles the hint of an argument.

A value that has the hint's type, or its usual form in JSON, is checked in native code. The core
hands any other value to the node, which knows the rarer forms and words the error.
"""

from __future__ import annotations

import collections
import contextlib
import copy
import datetime as dt
import decimal
import functools
import operator
import uuid
from typing import TYPE_CHECKING, Any, Final, get_origin

from typing_extensions import override

from snakepit._tools.hints import engine, initializers, sending
from snakepit._tools.hints.choices import Choice
from snakepit._tools.hints.classes import Made
from snakepit._tools.hints.compiler import Compiler, read_by
from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.engine import ANY, TEXT, after, chain, converted, first_of, instance
from snakepit._tools.hints.misfits import misfits_of
from snakepit._tools.hints.modelarguments import ModelArguments
from snakepit._tools.hints.models import CheckedAgain, Validated
from snakepit._tools.hints.node import Leaf, Misfit, Node, has_fields, reachable
from snakepit._tools.hints.reader import Alias
from snakepit._tools.hints.records import Record
from snakepit._tools.hints.scalars import Anything, Scalar
from snakepit._tools.hints.unions import OneOf

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.hints.coreschema import Core
    from snakepit._tools.hints.fields import Field


def _strict(kind: str) -> Core:
    return {"type": kind, "strict": True}


def _iso(kind: Any, **rules: object) -> list[Core]:
    """Gives the forms of a time. Python's own parser keeps pydantic's tzinfo out of the tool."""
    return [_strict(kind.__name__), after(TEXT | rules, kind.fromisoformat)]


_NATIVE_FORMS: Final[dict[Any, list[Core]]] = {
    type(None): [{"type": "none"}],
    bool: [_strict("bool")],
    int: [_strict("int")],
    float: [instance(float), chain(instance(int), _strict("float"))],
    str: [instance(str)],
    bytes: [_strict("bytes")],
    dt.datetime: _iso(dt.datetime, max_length=160),
    dt.date: _iso(dt.date, pattern=r"^[0-9]{4}-[0-9]{2}-[0-9]{2}$"),
    dt.time: _iso(dt.time, max_length=160),
    dt.timedelta: [_strict("timedelta")],
    decimal.Decimal: [instance(decimal.Decimal), chain(TEXT, {"type": "decimal"})],
    uuid.UUID: [instance(uuid.UUID), chain(TEXT | {"max_length": 36}, {"type": "uuid"})],
}
_INT_AS_KEY: Final = chain(TEXT | {"pattern": r"^(0|-?[1-9][0-9]*)$"}, {"type": "int"})
_PAIRS: Final = after(
    chain(
        {"type": "dict", "strict": True, "min_length": 1, "max_length": 1},
        {"type": "typed-dict", "fields": {"$map": {"type": "typed-dict-field", "schema": ANY}}},
    ),
    operator.itemgetter("$map"),
)
"""Takes ``{"$map": [[key, value], …]}``, as which JSON has a map whose keys are no texts."""


class ArgumentCompiler(Compiler):
    """Compiles the hint of one argument."""

    @override
    def of(self, node: Node) -> Core:
        match node:
            case Anything():
                return ANY
            case Leaf():
                handed_back = converted(functools.partial(sending.convert, node))
                native = _native_forms(node)
                return first_of(*native, handed_back) if native else handed_back
            case Constrained():
                return self._constrained(node)
            case Alias():
                return self._shared(node, lambda: self.of(node.target))
            case Made():
                return self._shared(node, lambda: self._made(node))
            case Sequence():
                return self._sequence(node)
            case FixedTuple():
                items = {"type": "tuple", "items_schema": [*map(self.of, node.parts())]}
                sized = {"type": "tuple", "items_schema": [ANY] * len(node.items)}
                return engine.handing_back(chain(instance(list, tuple), sized), node.listed, items)
            case Map():
                return self._map(node)
            case Record():
                return self._shared(node, lambda: self._record(node))
            case OneOf():
                return self._union(node)
            case CheckedAgain():
                return self._checked_again(node)
            case Validated():
                return self._shared(node, lambda: self._validated(node))
        raise NotImplementedError(node)

    def _made(self, node: Made) -> Core:
        return first_of(instance(node.kind), after(self.of(node.base), engine.refusing(node.make)))

    def _item(self, container: Sequence | Map, item: Node) -> Core:
        schema = self.of(item)
        if container.omits_misfits:
            return {"type": "default", "schema": schema, "on_error": "omit"}
        return schema

    def _sequence(self, node: Sequence) -> Core:
        item = self._item(node, node.item)
        items = {"type": "list", "items_schema": item, "fail_fast": True}
        if node.make is None:
            return engine.around(items, functools.partial(_as_sent, node))
        made = engine.handing_back(instance(list, tuple), node.listed, items)
        if node.make is list:
            return made
        return after(made, tuple if node.make is tuple else engine.refusing(node.made_of))

    def _map(self, node: Map) -> Core:
        key, value = self.of(node.key), self._item(node, node.value)
        in_json = key
        if node.key.hint is not str and not isinstance(node.key, Anything):
            in_json = engine.or_else(key, chain(converted(node.key_of_text), key))
        if node.key.hint is int:
            in_json = first_of(_INT_AS_KEY, in_json)
        entries = {"type": "dict", "keys_schema": in_json, "values_schema": value}
        made = engine.handing_back(instance(dict), node.entries, entries | {"fail_fast": True})
        if node.key.hint is not str:
            pair = {"type": "tuple", "items_schema": [key, self.of(node.value)]}
            pairs = {"type": "list", "items_schema": pair, "fail_fast": True}
            made = first_of(after(chain(_PAIRS, pairs), engine.refusing(_map_of)), made)
        return made if node.make is dict else after(made, node.make)

    def _record(self, node: Record) -> Core:
        named = {node.parameter_of(field): field for field in node.fields}
        fields = {name: self._field(name, field) for name, field in named.items()}
        for key, tag in node.tag.items():
            one = {"type": "literal", "expected": [tag]}
            fields[key] = {"type": "typed-dict-field", "schema": one, "required": False}
        behavior = "forbid" if node.refuses_keys else "ignore" if node.others is None else "allow"
        schema = {"type": "typed-dict", "fields": fields, "extra_behavior": behavior}
        if node.others is not None:
            schema["extras_schema"] = self.of(node.others)
        made = engine.handing_back(instance(dict), node.named, schema)
        if node.is_typed_dict:
            return made
        return engine.or_else(after(made, _maker_of(node)), instance(node.kind))

    def _field(self, name: str, field: Field) -> Core:
        schema, said = self.of(field.node), field.declaration
        if said is not None and not said.required:
            schema = {
                "type": "default",
                "schema": schema,
                "default_factory": said.make
                if said.takes_data
                else functools.partial(said.make, {}),
                "default_factory_takes_data": said.takes_data,
                "validate_default": said.checks_default,
            }
        is_required = field.required and schema["type"] != "default"
        made = {"type": "typed-dict-field", "schema": schema, "required": is_required}
        return made | read_by(name, (field.key, *field.aliases))

    def _union(self, node: OneOf) -> Core:
        """A value keeps a type that it has, and otherwise gets the first option that fits.

        The classes with fields count as one option, and pydantic chooses among them.
        """
        options = [option for option in node.options if option.name != "null"]
        rivals = [] if node.is_in_order else [o for o in options if has_fields(o)]
        arrays = [option for option in options if isinstance(option, Leaf) and option.casts]
        held = {kind: self.of(o) for o in reversed(options) if (kind := _class_held_by(o))}
        choices = []
        for option in options:
            if len(arrays) > 1 and option is arrays[0]:
                lossless = converted(functools.partial(_without_loss, arrays))
                choices.append((lossless, engine.SILENT))
                held |= {kind: lossless for o in arrays if (kind := _class_held_by(o))}
            group = rivals if option in rivals else [option]
            if option is group[0]:
                choices.append((self._choices(node, group, "smart"), engine.LABEL))
        schema = {"type": "union", "mode": "left_to_right", "choices": choices}
        if held and len(options) > 1:
            schema = first_of(engine.by_class(held), schema)
        if _may_branch_at_each_level(node):
            schema = engine.around(schema, functools.partial(_chosen_once, node))
        return (
            {"type": "nullable", "schema": schema} if len(options) < len(node.options) else schema
        )

    def _checked_again(self, node: CheckedAgain) -> Core:
        tried = engine.around(self.of(node.inner), _tried_on_a_copy)
        base = node.inner.converting_base() if isinstance(node.inner, Validated) else None
        return tried if base is None else chain(tried, self.of(base))

    def _validated(self, node: Validated) -> Core:
        schema = self._embedded(node, ModelArguments(node, self.of).rewrite)
        base = node.converting_base()
        if base is None:
            return schema
        if not node.is_marked:
            return chain(self.of(base), schema)
        by_base = chain(first_of(self.of(base), ANY), schema)
        return first_of(schema, by_base) if node.parses_itself else by_base


def _native_forms(node: Leaf) -> list[Core]:
    if isinstance(node, Scalar):
        return _NATIVE_FORMS.get(node.hint, [])
    if not isinstance(node, Choice):
        return []
    forms = []
    for kind in (str, int):
        made = {sent: option for sent, option in node.options if type(sent) is kind}
        known = chain(_strict(kind.__name__), {"type": "literal", "expected": list(made)})
        forms += [after(known, made.__getitem__)] if made else []
    return forms


def _maker_of(node: Record) -> Callable[[dict[str, Any]], Any]:
    """Gives the function that makes an instance of a class's checked fields."""
    build = initializers.builder_of(node.kind, [f.name for f in node.fields])
    tag = next(iter(node.tag), None)

    def make(values: dict[str, Any]) -> Any:
        if tag is not None:
            values.pop(tag, None)
        try:
            return build(**values)
        except (ValueError, TypeError) as e:
            raise engine.refusal(Misfit(str(e)[:500])) from None

    return make


def _map_of(pairs: list[tuple[Any, Any]]) -> dict[Any, Any]:
    try:
        return dict(pairs)
    except TypeError as e:  # a key can't be hashed
        raise Misfit(str(e)) from None


def _class_held_by(node: Node) -> type | None:
    """Gives the class whose instances an option takes as they are."""
    while isinstance(node, Constrained):
        node = node.base
    kind = get_origin(node.hint) or node.hint
    return kind if isinstance(node, Leaf) and isinstance(kind, type) else None


def _without_loss(arrays: list[Leaf], value: Any) -> Any:
    """Gives the first of several arrays that has a value exactly."""
    for option in sorted(arrays, key=lambda o: not o.holds(value)):
        with contextlib.suppress(Misfit):
            made = sending.convert(option, value)
            if not option.loses(value, made):
                return made
    raise Misfit("no dtype holds it")


def _may_branch_at_each_level(node: OneOf) -> bool:
    """Reports whether several options read the same containers, and have the union inside them."""
    inside = [o.name for o in node.options if node in reachable(o, through_validators=True)]
    return max(collections.Counter(inside).values(), default=0) > 1


def _chosen_once(node: OneOf, value: Any, validate: Any) -> Any:
    """Keeps the time for a union that contains itself from doubling with each level."""
    chosen, key = sending.current.get().chosen, (id(node), id(value))
    if key not in chosen:
        try:
            chosen[key] = value, validate(value)
        except engine.library().ValidationError as e:
            chosen[key] = value, next(misfits_of(e, node, value))
    made = chosen[key][1]
    if isinstance(made, Misfit):
        raise engine.refusal(made)
    return made


def _as_sent(node: Sequence, value: Any, validate: Any) -> Any:
    """Checks the items of an Iterable or its like. The container stays what it is."""
    if isinstance(value, list | tuple | set | frozenset):
        return type(value)(validate(value))
    if isinstance(value, str | dict) and not node.item.fixed:  # a map may stand for its pairs
        validate(list(dict.fromkeys(value)))
    return value if isinstance(value, node.kind) else engine.refusing(node.refuse)(value)


def _tried_on_a_copy(value: Any, validate: Any) -> Any:
    validate(_copied(value))
    return value


def _copied(value: Any) -> Any:
    """Copies a decoded value in depth. copy.deepcopy refuses a memoryview."""
    if type(value) is dict:
        return {key: _copied(item) for key, item in value.items()}
    if type(value) in (list, tuple):
        return type(value)(map(_copied, value))
    if isinstance(value, memoryview):
        return value if value.readonly else memoryview(bytearray(value))
    return copy.deepcopy(value)
