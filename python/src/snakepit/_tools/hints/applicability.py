"""Decides what happens when a constraint can't test a type or a value.

A constraint that can't test any value of its type is found at the start, and is left out with a
warning. Otherwise each value is decided by itself. It passes untested only if the caller had no
choice or a union allows its type: else callers could switch constraints off.
"""

from __future__ import annotations

import abc
import enum
import inspect
from collections.abc import Set as AbstractSet
from collections.abc import Sized
from decimal import Decimal
from typing import (
    TYPE_CHECKING,
    Annotated,
    Any,
    Final,
    Literal,
    SupportsFloat,
    get_args,
    get_origin,
)

from snakepit._tools.hints import containers
from snakepit._tools.hints.coreschema import has_own_core_schema
from snakepit._tools.hints.node import NOTHING, HintError, Node
from snakepit._tools.hints.unions import OneOf

if TYPE_CHECKING:
    from snakepit._tools.hints.rules import Rule


_ONLY_FOR: Final[dict[str, tuple[type, ...]]] = {
    "pattern": (str, bytes, bytearray, enum.Enum),
    "max_digits": (Decimal,),
    "decimal_places": (Decimal,),
    "allow_inf_nan": (SupportsFloat,),
}
"""The classes whose values a constraint of pydantic may be able to test."""


class OtherTypeError(HintError):
    """A constraint is for other types than its hint's."""


class Applicability:
    """Decides for the constraints of one type."""

    def __init__(self, base: Node) -> None:
        """Takes the type without its constraints."""
        self._base = base
        self._types = _types_of(base)
        self._only = self._types[0] if len(self._types) == 1 else None
        # In a union or a Literal, a constraint is for the values that it can test.
        self._may_skip = self._only is None or _class_of(self._only) is Literal

    def check_pydantic(self, constraint: object) -> None:
        """Raises HintError for a constraint of pydantic that can test no value of the type."""
        for name, kinds in _ONLY_FOR.items():
            is_set = getattr(constraint, name, None) is not None
            if is_set and not any(_may_be(kinds, node) for node in self._types):
                msg = f"{name} can't test a value of `{self._base.name}`"
                raise OtherTypeError(msg)

    def check_annotation(self, rules: list[Rule]) -> None:
        """Raises HintError for a constraint of annotated_types that can test no value."""
        refusals = []
        for node in self._types:
            try:
                _check_rules(rules, node)
            except HintError as e:
                refusals.append(e)
        if len(refusals) == len(self._types):
            raise refusals[0]

    def check_on_sample(self, rules: list[Rule]) -> None:
        """Raises HintError for a rule that can't test the type's sample, if it has one."""
        _try_on_sample(rules, self._base)

    def passes_rule(self, rule: Rule, value: object, raised: Exception) -> bool:
        """Tells whether a value passes although the test of a rule has raised an exception."""
        return self._is_not_for(rule, value, raised) and (value is None or self._may_skip)

    def passes_pydantic(self, value: object, *, raw: bool) -> bool:
        """Tells whether a value passes although a constraint of pydantic can't test it.

        Args:
            value: what the constraint got.
            raw: validators get the value as it was sent, and may pass it on without a type check.
        """
        if _is_open(self._base) or (raw and not _is_instance(value, self._base)):
            return False
        return value is None or self._may_skip

    def _is_not_for(self, rule: Rule, value: object, raised: Exception) -> bool:
        is_union = isinstance(self._base, OneOf)
        if is_union and value is None:
            return True
        if isinstance(raised, ArithmeticError):
            return False
        if is_union:
            if self._only is None:
                return True
            if _is_open(self._only) and not rule.is_length():
                return False
            if rule.is_own_code:
                return isinstance(raised, TypeError)
            return not _can_test(rule, self._only)
        return rule.is_length() and _class_of(self._base) is Literal


def _may_be(kinds: tuple[type, ...], node: Node) -> bool:
    """Reports whether a value of a hint may have one of some classes."""
    kind = _class_of(node)
    if _is_open(node) or _may_have_other_class(node) or not isinstance(kind, type):
        return True
    return issubclass(kind, kinds)


def _check_rules(rules: list[Rule], node: Node) -> None:
    """Raises HintError if one of the rules can test no value of a type."""
    if _may_have_other_class(node):
        return
    if any(rule.needs_zone for rule in rules) and not _may_have_zone(node):
        msg = f"a value of `{node.name}` has no timezone"
        raise HintError(msg)
    _try_on_sample(rules, node)
    if any(rule.is_length() for rule in rules) and _is_unsized(node):
        msg = f"a value of `{node.name}` has no length"
        raise OtherTypeError(msg)


def _try_on_sample(rules: list[Rule], node: Node) -> None:
    """Raises HintError for a rule that can't be applied to a type."""
    if node.sample is NOTHING:
        return
    for rule in rules:
        if rule.is_own_code:
            continue
        try:
            rule.holds(_sample_for(rule, node))
        except TypeError as e:
            msg = f"a value can't be tested for being `{node.name}` {rule.says}: {e}"
            raise OtherTypeError(msg) from None
        except Exception:  # noqa: BLE001, S110  a test that fails for the sample may hold for others
            pass


def _sample_for(rule: Rule, node: Node) -> Any:
    """Gives a value of a type. For a comparison of containers it has the container's real class."""
    stands_for_container = type(node.sample) is tuple
    if stands_for_container and isinstance(rule.bound, AbstractSet | list | tuple):
        container = _unannotated(node)
        if isinstance(container, containers.Map):
            return {}
        if isinstance(container, containers.Sequence):
            return (container.make or list)([])
    return node.sample


def _can_test(rule: Rule, node: Node) -> bool:
    """Reports whether a rule is known to apply to a type."""
    try:
        _try_on_sample([rule], node)
    except HintError:
        return False
    return node.sample is not NOTHING


def _is_open(node: Node) -> bool:
    """Reports whether a hint leaves the class of its values open, as Any and Hashable do."""
    if _is_container(node):
        return False
    kind = _class_of(node)
    return kind in (Any, object) or inspect.isabstract(kind) or getattr(kind, "_is_protocol", False)


def _is_unsized(node: Node) -> bool:
    """Reports whether a hint is a concrete class whose values have no length."""
    if _is_container(node) or _is_open(node):
        return False
    kind = _class_of(node)
    return isinstance(kind, type) and not issubclass(kind, Sized)


def _may_have_other_class(node: Node) -> bool:
    """Reports whether a hint has validators, or only carries a schema, as EmailStr does."""
    metadata = get_args(node.hint)[1:] if get_origin(node.hint) is Annotated else ()
    if any(hasattr(type(part), "__get_pydantic_core_schema__") for part in metadata):
        return True
    kind = _class_of(node)
    if not has_own_core_schema(kind):
        return False
    return kind.__init__ is object.__init__ and kind.__new__ is object.__new__


def _may_have_zone(node: Node) -> bool:
    """Reports whether a value of a hint may be a time or a datetime."""
    kind = _class_of(node)
    return _is_open(node) or not isinstance(kind, type) or hasattr(kind, "tzinfo")


def _is_container(node: Node) -> bool:
    """Reports whether a real container is made for a hint, as a list is for an Iterable."""
    return isinstance(_unannotated(node), containers.Sequence | containers.Map)


def _is_instance(value: object, node: Node) -> bool:
    """Reports whether a value has the class that a hint names, or one of a union's."""
    node = _unannotated(node)
    if isinstance(node, OneOf):
        return any(_is_instance(value, option) for option in node.alternatives())
    kind = _class_of(node)
    if kind is Literal:
        return value in get_args(node.hint)
    if kind is float and type(value) is int:
        return True
    return node.holds(value) or (type(kind) in (type, abc.ABCMeta) and isinstance(value, kind))


def _types_of(node: Node) -> list[Node]:
    """Gives the options of a union but for None; of any other hint, that hint."""
    node = _unannotated(node)
    options = node.options if isinstance(node, OneOf) else []
    return [option for option in options if option.name != "null"] or [node]


def _class_of(node: Node) -> Any:
    hint = _unannotated(node).hint
    return get_origin(hint) or hint


def _unannotated(node: Node) -> Node:
    while get_origin(node.hint) is Annotated:
        node = next(iter(node.alternatives()))
    return node
