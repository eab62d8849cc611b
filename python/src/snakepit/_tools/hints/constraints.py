"""What Annotated adds to a type: bounds, lengths, patterns, tests and descriptions."""

from __future__ import annotations

import inspect
import sys
from typing import TYPE_CHECKING, Any, get_args

import msgspec
from typing_extensions import override

from snakepit._tools.hints import rules
from snakepit._tools.hints.applicability import Applicability, OtherTypeError
from snakepit._tools.hints.node import (
    Definitions,
    HintError,
    Misfit,
    Node,
    Schema,
)
from snakepit._tools.hints.rules import LENGTHS, Rule
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable


class Extra(msgspec.Struct):
    """All that Annotated adds to a type."""

    rules: list[Rule] = []
    schema: Schema = {}
    """The description, for example."""
    pydantic: bool = False
    """Only pydantic can check it."""


def read_extra(metadata: Iterable[Any], base: Node, ignore: Callable[[str], None]) -> Extra:
    """Reads the metadata of an Annotated hint.

    Args:
        metadata: what follows the type.
        base: the type.
        ignore: is called for each constraint that is left out because it can't be checked.
    """
    extra = Extra()
    items, failures = list(_flat(metadata)), []
    for item in items:
        try:
            _read_one(item, base, extra)
        except HintError as e:
            failures.append(e)
    # A validator may make a value of another type, to which pydantic does apply the constraint.
    may_convert = extra.pydantic and any(type(i).__name__.endswith("Validator") for i in items)
    for failure in failures:
        if not (may_convert and isinstance(failure, OtherTypeError)):
            ignore(str(failure))
    return extra


def has_passed_over(hint: object) -> bool:
    """Reports whether a hint has, at any depth, a limit that pydantic takes for a comment."""
    if type(hint) is msgspec.Meta:
        return any(getattr(hint, name) is not None for name in rules.FIELDS)
    is_zone = isinstance(hint, getattr(imported("annotated_types"), "Timezone", ()))
    return is_zone or any(map(has_passed_over, get_args(hint)))


def _flat(metadata: Iterable[Any]) -> Iterable[Any]:
    """Gives the parts of groups, such as annotated_types.Interval and pydantic.Field."""
    known = imported("annotated_types")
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


def _has_own_schema(item: object) -> bool:
    """Recognizes a marker for pydantic, which may be a class. A model only documents the hint."""
    if isinstance(item, type) and "pydantic" in sys.modules and not hasattr(item, "model_fields"):
        return inspect.isroutine(getattr(item, "__get_pydantic_core_schema__", None))
    return hasattr(type(item), "__get_pydantic_core_schema__")


def _read_one(item: Any, base: Node, extra: Extra) -> None:
    kind = type(item)
    known = imported("annotated_types")
    if isinstance(item, str):
        extra.schema.setdefault("description", item)
    elif kind is msgspec.Meta:
        _read_meta(item, extra)
    elif isinstance(getattr(item, "documentation", None), str):
        extra.schema.setdefault("description", item.documentation)
    elif kind.__name__ == "FieldInfo" and _is_pydantic(item):
        texts = {k: getattr(item, k, None) for k in ("title", "description", "examples")}
        extra.schema |= {k: v for k, v in texts.items() if v}
        if getattr(item, "discriminator", None) is not None:
            extra.pydantic = True
    elif _is_pydantic(item) or _has_own_schema(item):
        extra.pydantic = True
        Applicability(base).check_pydantic(item)
    elif known is not None and isinstance(item, known.BaseMetadata | known.Not):
        found = rules.of_annotation(item)
        Applicability(base).check_annotation(found)
        extra.rules += found


def _read_meta(meta: msgspec.Meta, extra: Extra) -> None:
    for name in ("title", "description", "examples"):
        if (value := getattr(meta, name)) is not None:
            extra.schema[name] = value
    extra.schema |= meta.extra_json_schema or {}
    extra.rules += rules.of_fields(meta)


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
        self.fixed = base.fixed
        self.rules = extra.rules
        self.described = "description" in extra.schema
        # A rule without keywords may be a predicate.
        self.user_code = any(rule.meta is None for rule in extra.rules)
        self._extra = extra
        self._applicability = Applicability(base)
        self._applicability.check_on_sample(extra.rules)

    @override
    def parts(self) -> Iterable[Node]:
        return (self.base,)

    @override
    def alternatives(self) -> Iterable[Node]:
        return (self.base,)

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
                holds = self._applicability.passes_rule(rule, made, e)
                raised = f"; the test has raised {type(e).__name__}" if rule.is_own_code else ""
            if not holds:
                name = self.name.removesuffix(" | null")
                msg = f"Expected `{name}` {rule.says}{raised}"
                raise Misfit(msg)
        return made

    @override
    def holds(self, value: object) -> bool:
        return self.base.holds(value)

    @override
    def schema(self, defs: Definitions) -> Schema:
        schema = self.base.schema(defs)
        for rule in self._extra.rules:
            for keyword, bound in rule.schema.items():
                names = [LENGTHS.get(n, {}) for n in self.name.split(" | ")]
                if keyword in LENGTHS["str"]:
                    schema |= {n[keyword]: bound for n in names if n}
                else:
                    schema[keyword] = bound
        if any(r.meta == {"tz": True} for r in self._extra.rules):
            schema["format"] = "date-time" if self.name == "datetime" else "time"
        return schema | self._extra.schema
