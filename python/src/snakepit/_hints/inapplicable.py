"""Leaves out the constraints that pydantic can't apply, and keeps the validators beside them.

pydantic checks a constraint that isn't its type's own by a function in the core schema. That
function raises TypeError for a value that it can't be applied to, which ends the whole validation.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable


def validator_of(adapter: Any, *, refuse: bool) -> Any:
    """Gives what validates for a TypeAdapter, without that TypeError.

    Args:
        adapter: the TypeAdapter.
        refuse: a value that a constraint can't be applied to is invalid. Otherwise the value goes
            on to the next constraint or validator.
    """
    schema = _guarded_schema(adapter.core_schema, refuse=refuse)
    if schema is adapter.core_schema:
        return adapter
    return sys.modules["pydantic_core"].SchemaValidator(schema)


def _guarded_schema(part: Any, *, refuse: bool) -> Any:
    """Copies a part of a core schema if it has constraint functions; models share their schemas."""
    if type(part) in (list, tuple):
        items = [_guarded_schema(item, refuse=refuse) for item in part]
        is_same = all(new is old for new, old in zip(items, part, strict=True))
        return part if is_same else type(part)(items)
    if type(part) is not dict:
        return part
    if _is_constraint(part.get("function")) and part.get("type") == "no-info":
        return part | {"function": _guarded(part["function"], refuse=refuse)}
    entries = {key: _guarded_schema(item, refuse=refuse) for key, item in part.items()}
    return part if all(entries[key] is part[key] for key in part) else entries


def _is_constraint(function: Any) -> bool:
    plain = getattr(function, "func", function)  # a functools.partial
    return callable(plain) and str(getattr(plain, "__module__", "")).startswith("pydantic._")


def _guarded(constraint: Callable[..., Any], *, refuse: bool) -> Callable[..., Any]:
    def check(value: Any, *handler: Any) -> Any:
        try:
            return constraint(value, *handler)
        except TypeError as e:
            if "apply constraint" not in str(e):
                raise
            if refuse:
                raise ValueError(str(e)) from None
            return value

    return check
