"""Gives a method the defaults that its ``Field(…)`` declare, instead of the Field itself."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from snakepit import errors
from snakepit._tools.hints import copier_of, declared
from snakepit._tools.hints.declarations import is_field

if TYPE_CHECKING:
    import inspect


def with_defaults(signature: inspect.Signature, given: dict[str, Any]) -> dict[str, Any]:
    """Adds a value for each missing argument that has a Field, or a default that can be changed.

    Raises:
        InvalidArgumentsError: the Field has no default.
    """
    named = dict(given)
    for name, p in signature.parameters.items():
        if name not in named and p.kind is not p.POSITIONAL_ONLY and is_field(p.default):
            found = declared(Any, p.default)
            if found.required:
                text = f"missing argument {name!r} at $.{name}"
                raise errors.InvalidArgumentsError(text, path=f"$.{name}")
            named[name] = found.make(named)
        elif name not in named and p.kind is not p.POSITIONAL_ONLY and p.default is not p.empty:
            copier = copier_of(p.default)
            if copier is not None:
                named[name] = copier()
    return named
