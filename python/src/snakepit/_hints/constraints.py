"""What Annotated adds to a type: bounds, lengths, patterns, tests and descriptions."""

from __future__ import annotations

import abc
import enum
import inspect
import logging
import math
import operator
import re
import sys
from collections.abc import Iterator, Sized
from collections.abc import Set as AbstractSet
from decimal import Decimal
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal, get_args, get_origin

import msgspec
from typing_extensions import override

from snakepit._hints import containers
from snakepit._hints.bounds import in_terms_of
from snakepit._hints.node import (
    NOT_NATIVE,
    Definitions,
    HintError,
    Misfit,
    Node,
    Schema,
    Tried,
    type_name,
)
from snakepit._hints.unions import OneOf

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_logger: Final = logging.getLogger("snakepit")


class Rule(msgspec.Struct, frozen=True):
    """One constraint."""

    holds: Callable[[Any], Any]
    says: str
    """Ends the sentence ``Expected `int` …``."""
    schema: Schema = {}
    meta: dict[str, Any] | None = None
    """The same as arguments of msgspec.Meta; None when it hasn't any."""
    bound: Any = None
    """What a value is compared with."""
    is_own_code: bool = False
    """The tool's author has written the test. Its failure for one value says nothing of others."""


class Extra(msgspec.Struct):
    """All that Annotated adds to a type."""

    rules: list[Rule] = []
    schema: Schema = {}
    """The description, for example."""
    exact: bool = True
    """msgspec reads all rules from the hint itself."""
    pydantic: bool = False
    """Only pydantic can check it."""


def read_extra(metadata: Iterable[Any], base: Node, ignore: Callable[[str], None]) -> Extra:
    """Reads the metadata of an Annotated hint.

    Args:
        metadata: what follows the type.
        base: the type.
        ignore: is told of each constraint that can't be checked, and is left out.
    """
    extra = Extra()
    for item in _flat(metadata):
        try:
            _read_one(item, base, extra)
        except HintError as e:
            ignore(str(e))
    return extra


def _flat(metadata: Iterable[Any]) -> Iterable[Any]:
    """Gives the parts of groups, such as annotated_types.Interval and pydantic.Field."""
    known = sys.modules.get("annotated_types")
    for item in metadata:
        if type(item).__name__ == "FieldInfo" and _is_pydantic(item):
            yield item
            yield from _flat(item.metadata)
        elif known is not None and isinstance(item, known.GroupedMetadata):
            yield from _flat(item)
        else:
            yield item


def _is_pydantic(item: object) -> bool:
    return type(item).__module__.partition(".")[0] in ("pydantic", "pydantic_core")


def _read_one(item: Any, base: Node, extra: Extra) -> None:
    kind = type(item)
    known = sys.modules.get("annotated_types")
    if isinstance(item, str):
        extra.schema.setdefault("description", item)
    elif kind is msgspec.Meta:
        _read_meta(item, extra)
    elif isinstance(documentation := getattr(item, "documentation", None), str):
        extra.schema.setdefault("description", documentation)
    elif kind.__name__ == "FieldInfo" and _is_pydantic(item):
        texts = {k: getattr(item, k, None) for k in ("title", "description", "examples")}
        extra.schema |= {k: v for k, v in texts.items() if v}
        if getattr(item, "discriminator", None) is not None:
            extra.pydantic = True
    elif _is_pydantic(item) or hasattr(kind, "__get_pydantic_core_schema__"):
        extra.exact = False
        extra.pydantic = True
        for name, kinds in _ONLY_FOR.items():
            if getattr(item, name, None) is not None:
                _refuse_unless(kinds, name, base)
    elif known is not None and isinstance(item, known.BaseMetadata):
        extra.exact = False
        rules = _rules_of(item, base)
        if len(types := _types_of(base)) == 1:
            _try_on_sample(rules, types[0])
            _refuse_length_of_unsized(rules, types[0])
        extra.rules += rules


_ONLY_FOR: Final[dict[str, tuple[type, ...]]] = {
    "pattern": (str, bytes, bytearray, enum.Enum),
    "max_digits": (Decimal,),
    "decimal_places": (Decimal,),
}
"""The classes whose values a constraint of pydantic may be able to test."""


def _refuse_unless(kinds: tuple[type, ...], constraint: str, base: Node) -> None:
    """Raises HintError for a constraint on a type whose values are never of its kinds."""
    types = _types_of(base)
    kind = _class_of(types[0]) if len(types) == 1 else None
    if isinstance(kind, type) and not is_open(types[0]) and not issubclass(kind, kinds):
        msg = f"{constraint} can't test a value of `{base.name}`"
        raise HintError(msg)


def _refuse_length_of_unsized(rules: Iterable[Rule], node: Node) -> None:
    """Raises HintError for a length on a class that has none."""
    if any(map(_is_length, rules)) and _class_of(node) is not Literal and _has_no_length(node):
        msg = f"a value of `{node.name}` has no length"
        raise HintError(msg)


def _is_length(rule: Rule) -> bool:
    return any(keyword in _LENGTHS["str"] for keyword in rule.schema)


def _try_on_sample(rules: Iterable[Rule], base: Node) -> None:
    """Raises HintError for a rule that can't be applied to a type."""
    if base.sample is NOT_NATIVE:
        return
    is_container = type(base.sample) is tuple  # the sample stands for sets, lists and maps too
    for rule in rules:
        if rule.is_own_code or (
            is_container and isinstance(rule.bound, AbstractSet | list | tuple)
        ):
            continue
        try:
            rule.holds(base.sample)
        except TypeError as e:
            msg = f"a value can't be tested for being `{base.name}` {rule.says}: {e}"
            raise HintError(msg) from None
        except Exception:  # noqa: BLE001, S110  a test that fails for the sample may hold for others
            pass


def _read_meta(meta: msgspec.Meta, extra: Extra) -> None:
    for name in ("title", "description", "examples"):
        if (value := getattr(meta, name)) is not None:
            extra.schema[name] = value
    extra.schema |= meta.extra_json_schema or {}
    for name in _RULES:
        if (bound := getattr(meta, name, None)) is not None:
            extra.rules.append(_RULES[name](bound))


def _rules_of(item: Any, base: Node) -> list[Rule]:
    """Translates a constraint of annotated_types, by the name of its field."""
    name = type(item).__name__
    if name == "Unit":
        return []  # says what is counted, and forbids nothing
    if name in ("Predicate", "Not"):
        return [_predicate(item.func, negated=name == "Not")]
    if name == "Timezone":
        if base.sample is not NOT_NATIVE:  # the types that have a zone have no sample
            msg = f"a value of `{base.name}` has no timezone"
            raise HintError(msg)
        return [_zone(item.tz)]
    found = [_RULES[f](getattr(item, f)) for f in _RULES if getattr(item, f, None) is not None]
    if not found:
        msg = f"the constraint {name} can't be checked"
        raise HintError(msg)
    return found


def _title(test: Any, prefix: str = "") -> str:
    name = getattr(test, "__name__", type(test).__name__)
    return "that passes its test" if name == "<lambda>" else f"that is {prefix}{name}"


def _predicate(test: Callable[[Any], Any], *, negated: bool) -> Rule:
    inner = getattr(test, "func", test) if type(test).__name__ == "Not" else test
    is_own_code = not (inspect.isbuiltin(inner) or inspect.ismethoddescriptor(inner))
    if negated:
        return Rule(lambda value: not test(value), _title(test, "not "), is_own_code=is_own_code)
    return Rule(test, _title(test), is_own_code=is_own_code)


def _zone(zone: Any) -> Rule:
    if zone is None:
        return Rule(lambda v: v.tzinfo is None, "without a timezone component", meta={"tz": False})
    if zone is ...:
        return Rule(lambda v: v.tzinfo is not None, "with a timezone component", meta={"tz": True})
    name = str(zone)
    return Rule(lambda v: name in (str(v.tzinfo), v.tzname()), f"in the timezone {name}")


def _bound(name: str, keyword: str, sign: str) -> Callable[[Any], Rule]:
    compare: Callable[[Any, Any], Any] = getattr(operator, name)

    def make(bound: Any) -> Rule:
        number = type(bound) in (int, float)
        return Rule(
            lambda value: compare(value, in_terms_of(value, bound)),
            f"{sign} {bound}",
            {keyword: bound} if number else {},
            {name: bound} if number else None,
            bound,
        )

    return make


def _multiple_of(step: Any) -> Rule:
    def holds(value: Any) -> bool:
        own = in_terms_of(value, step)
        if type(value) is float or type(own) is float:
            times = value / own
            return math.isfinite(times) and math.isclose(times, round(times), rel_tol=1e-12)
        return not value % own

    # msgspec takes 0.3 for no multiple of 0.1.
    meta = {"multiple_of": step} if type(step) is int else None
    shown = float(step) if isinstance(step, Decimal) else step
    schema = {"multipleOf": shown} if isinstance(shown, int | float) else {}
    return Rule(holds, f"that's a multiple of {step}", schema, meta)


def _length(name: str, sign: str) -> Callable[[int], Rule]:
    compare = operator.ge if name == "min_length" else operator.le

    def make(bound: int) -> Rule:
        if name == "min_length" and bound == 0:
            return Rule(lambda _: True, "")
        return Rule(
            lambda value: compare(len(value), bound),
            f"of length {sign} {bound}",
            {name: bound},
            {name: bound},
        )

    return make


def _pattern(pattern: str) -> Rule:
    found = re.compile(pattern).search
    says = f"matching regex {pattern!r}"
    return Rule(found, says, {"pattern": pattern}, {"pattern": pattern})


_RULES: Final[dict[str, Callable[[Any], Rule]]] = {
    "gt": _bound("gt", "exclusiveMinimum", ">"),
    "ge": _bound("ge", "minimum", ">="),
    "lt": _bound("lt", "exclusiveMaximum", "<"),
    "le": _bound("le", "maximum", "<="),
    "multiple_of": _multiple_of,
    "min_length": _length("min_length", ">="),
    "max_length": _length("max_length", "<="),
    "pattern": _pattern,
    "tz": lambda aware: _zone(... if aware else None),
}

_LENGTHS: Final = {
    "str": {"min_length": "minLength", "max_length": "maxLength"},
    "array": {"min_length": "minItems", "max_length": "maxItems"},
    "object": {"min_length": "minProperties", "max_length": "maxProperties"},
}


def is_open(node: Node) -> bool:
    """Reports whether a hint leaves the class of its values open, as Any and Hashable do."""
    kind = _class_of(node)
    if isinstance(_unannotated(node), containers.Sequence | containers.Map):
        return False  # of a Sequence a list is made, for example
    return kind in (Any, object) or inspect.isabstract(kind) or getattr(kind, "_is_protocol", False)


def is_instance(value: object, node: Node) -> bool:
    """Reports whether a value has the class that a hint names, or one of a union's."""
    node = _unannotated(node)
    if isinstance(node, OneOf):
        return any(is_instance(value, option) for option in node.alternatives())
    kind = _class_of(node)
    if kind is Literal:
        return value in get_args(node.hint)
    return node.holds(value) or (type(kind) in (type, abc.ABCMeta) and isinstance(value, kind))


def warning_of_skips(base: Node) -> Callable[[object, str], None]:
    """Gives what is called for a value that passes a constraint untested. It warns of the first."""
    # In a union a bound is for the types that it can be applied to.
    is_due = len(_types_of(base)) == 1

    def warn(value: object, which: str) -> None:
        nonlocal is_due
        if is_due and value is not None:
            is_due = False
            text = "a constraint on `%s` is ignored, since it can't test a value of type %s (%s)"
            _logger.warning(text, base.name, type_name(type(value)), which)

    return warn


def _types_of(node: Node) -> list[Node]:
    """Gives the options of a union but for None; of any other hint, that hint."""
    node = _unannotated(node)
    return [o for o in node.options if o.name != "null"] if isinstance(node, OneOf) else [node]


def _can_test(rule: Rule, node: Node) -> bool:
    """Reports whether a rule is known to apply to a type."""
    try:
        _try_on_sample([rule], node)
    except HintError:
        return False
    return node.sample is not NOT_NATIVE


def _has_no_length(node: Node) -> bool:
    """Reports whether a hint is a concrete class that isn't Sized, or a Literal."""
    kind = _class_of(node)
    if kind is Literal:
        return True  # as in a union, a length is for the values that have one
    if isinstance(_unannotated(node), containers.Sequence | containers.Map):
        return False  # of an Iterable a list is made, for example
    return isinstance(kind, type) and not is_open(node) and not issubclass(kind, Sized)


def _class_of(node: Node) -> Any:
    hint = _unannotated(node).hint
    return get_origin(hint) or hint


def _unannotated(node: Node) -> Node:
    while get_origin(node.hint) is Annotated:
        node = next(iter(node.alternatives()))
    return node


class Constrained(Node):
    """A type with what Annotated adds to it."""

    def __init__(self, hint: Any, base: Node, extra: Extra) -> None:
        """Makes it.

        Raises:
            HintError: a rule can't be applied to the type.
        """
        self.hint = hint
        self.base = base
        self.name = base.name
        self.sample = base.sample
        self.exact = extra.exact
        self.fixed = base.fixed
        self.bounded = base.bounded or bool(extra.rules)
        self.crashes = self.fixed and self.bounded
        self.described = "description" in extra.schema
        # A rule that msgspec can't check may be a predicate.
        self.user_code = any(rule.meta is None for rule in extra.rules)
        self._extra = extra
        self._warn_of_skip = warning_of_skips(base)
        _try_on_sample(extra.rules, base)

    @override
    def parts(self) -> Iterable[Node]:
        return (self.base,)

    @override
    def alternatives(self) -> Iterable[Node]:
        return (self.base,)

    @override
    def native(self) -> Any:
        if (native := super().native()) is not NOT_NATIVE:
            return native
        base = self.base.native()
        if base is NOT_NATIVE or any(r.meta is None for r in self._extra.rules if r.says):
            return NOT_NATIVE
        for rule in self._extra.rules:
            if rule.meta:
                base = Annotated[base, msgspec.Meta(**rule.meta)]
        return base

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        return self.verify(self.base.convert(value, tried))

    def verify(self, made: Any) -> Any:
        """Applies the rules to a value that has the type, and gives it back.

        Raises:
            Misfit: one doesn't hold.
        """
        for rule in self._extra.rules:
            raised = ""
            try:
                holds = rule.holds(made)
                if type(holds) is not bool:  # an array has been tested item by item, for example
                    holds = bool(holds.all() if hasattr(holds, "all") else holds)
            except Exception as e:  # noqa: BLE001  tests are the tool's code
                holds = self._may_not_apply(rule, made, e)
                raised = f"; the test has raised {type(e).__name__}" if rule.is_own_code else ""
                if holds:
                    self._warn_of_skip(made, rule.says)
            if not holds:
                name = self.name.removesuffix(" | null")
                msg = f"Expected `{name}` {rule.says}{raised}"
                raise Misfit(msg)
        return made

    def _may_not_apply(self, rule: Rule, made: Any, raised: Exception) -> bool:
        """Tells whether a value passes when a rule can't be applied to it."""
        if isinstance(raised, ArithmeticError):
            return False
        if isinstance(self.base, OneOf):  # a bound is for the types that it can be applied to
            types = _types_of(self.base)
            if made is None or len(types) != 1:
                return True
            if rule.is_own_code:
                return isinstance(raised, TypeError)
            return not _can_test(rule, types[0])
        if isinstance(made, Iterator):  # what pydantic makes for an Iterable
            return True
        return _is_length(rule) and _has_no_length(self.base)

    @override
    def holds(self, value: object) -> bool:
        return self.base.holds(value)

    @override
    def schema(self, defs: Definitions) -> Schema:
        schema = self.base.schema(defs)
        for rule in self._extra.rules:
            for keyword, bound in rule.schema.items():
                names = [_LENGTHS.get(n, {}) for n in self.name.split(" | ")]
                if keyword in _LENGTHS["str"]:
                    schema |= {n[keyword]: bound for n in names if n}
                else:
                    schema[keyword] = bound
        if any(r.meta == {"tz": True} for r in self._extra.rules):
            schema["format"] = "date-time" if self.name == "datetime" else "time"
        return schema | self._extra.schema
