"""Leaves out the constraints that pydantic can't apply, and keeps the validators beside them.

pydantic checks a constraint that isn't its type's own by a function in the core schema. That
function raises TypeError for a value that it can't be applied to, which ends the whole validation.
"""

from __future__ import annotations

import functools
import sys
import types
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.applicability import Applicability
from snakepit._tools.hints.arrays import numpy
from snakepit._tools.hints.bounds import in_terms_of, is_array
from snakepit._tools.hints.node import HintError
from snakepit._tools.hints.rules import Rule, of_fields

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.hints.coreschema import Core
    from snakepit._tools.hints.node import Node

_TESTS_FINITE: Final = "forbid_inf_nan_check"
_BOUNDS: Final = ("gt", "ge", "lt", "le", "multiple_of")


def guarded(schema: Core, base: Node, *, raw: bool) -> Core:
    """Gives the schema of an Annotated hint, without that TypeError.

    Args:
        schema: pydantic's schema.
        base: the type without its constraints.
        raw: validators get the value as it was sent, and may pass it on without a type check.
    """
    may_pass = functools.partial(Applicability(base).passes_pydantic, raw=raw)
    made: Core = _guarded_schema(schema, may_pass)
    return made


def _type_error(text: str) -> Exception:
    """Makes the error with which a validator refuses a value for its type."""
    make = sys.modules["pydantic_core"].PydanticCustomError
    error: Exception = make("constraint_type", "{text}", {"text": text})
    return error


def _guarded_schema(part: Any, may_pass: Callable[[Any], bool]) -> Any:
    """Copies a part of a core schema if it has constraint functions; models share their schemas."""
    if type(part) in (list, tuple):
        items = [_guarded_schema(item, may_pass) for item in part]
        is_same = all(new is old for new, old in zip(items, part, strict=True))
        return part if is_same else type(part)(items)
    if type(part) is not dict:
        return part
    if _is_constraint(part.get("function")) and part.get("type") == "no-info":
        return part | {"function": _guarded(part["function"], may_pass)}
    entries = {key: _guarded_schema(item, may_pass) for key, item in part.items()}
    return part if all(entries[key] is part[key] for key in part) else entries


def _is_constraint(function: Any) -> bool:
    plain = getattr(function, "func", function)  # a functools.partial
    return callable(plain) and str(getattr(plain, "__module__", "")).startswith("pydantic._")


def _guarded(constraint: Callable[..., Any], may_pass: Callable[[Any], bool]) -> Callable[..., Any]:
    bounds = getattr(constraint, "keywords", {})  # a functools.partial has them
    # This one raises the TypeError of math.isfinite, and the others one that names the constraint.
    tests_finite = getattr(getattr(constraint, "func", constraint), "__name__", "") == _TESTS_FINITE

    def check(value: Any, *handler: Any) -> Any:
        fitted = {name: in_terms_of(value, b) for name, b in bounds.items() if name in _BOUNDS}
        if fitted and is_array(value):
            return _checked_array(value, _rules_of(fitted))
        if tests_finite and is_array(value):
            return _checked_array(value, [Rule(numpy().isfinite, "that is finite")])
        try:
            return constraint(value, *handler, **fitted)
        except ArithmeticError:  # a Decimal that is NaN, or too large for its precision
            raise ValueError("the number can't be tested") from None
        except TypeError as e:
            if not tests_finite and "apply constraint" not in str(e):
                raise
            if not may_pass(value):
                raise _type_error(str(e)) from None
            return value

    return check


def _checked_array(array: Any, rules: list[Rule]) -> Any:
    """Tests each item in numpy. pydantic's function can't read an array of answers."""
    for rule in rules:
        try:
            holds = rule.holds(array).all()
        except (TypeError, ArithmeticError):  # its items are texts, for example
            holds = False
        if not holds:
            msg = f"each item should be a value {rule.says}"
            raise ValueError(msg)
    return array


def _rules_of(bounds: dict[str, Any]) -> list[Rule]:
    try:
        return of_fields(types.SimpleNamespace(**bounds))
    except HintError:  # the start has refused it
        return []
