"""Context variables: each call starts with those that the adapter's setup has left."""

from __future__ import annotations

import contextvars
import decimal
from typing import TYPE_CHECKING, Any, Final, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Callable

Values: TypeAlias = "dict[contextvars.ContextVar[Any], Any]"

_UNSET: Final = object()
_DECIMAL_RULES: Final = ("prec", "rounding", "Emin", "Emax", "capitals", "clamp", "traps")


def snapshot() -> Callable[[], contextvars.Context]:
    """Gives a function that makes a copy of the context variables as they are now."""
    base = _without_default_decimals(contextvars.copy_context())
    # The decimal module keeps its precision in an object that programs change in place, so a copy
    # of the variable alone would carry one call's precision into the next.
    decimals = {v: value.copy() for v, value in base.items() if isinstance(value, decimal.Context)}
    if not decimals:
        return base.copy

    def copy() -> contextvars.Context:
        own = base.copy()
        for variable, value in decimals.items():
            own.run(variable.set, value.copy())
        return own

    return copy


def _without_default_decimals(whole: contextvars.Context) -> contextvars.Context:
    """Leaves out a precision that nobody has changed, which spares each call a copy of it.

    The decimal module makes the same one again in a call that needs it.
    """
    defaults, kept = _made_at_first_use(), contextvars.Context()
    for variable, value in whole.items():
        if not _is_same(defaults.get(variable, _UNSET), value):
            kept.run(variable.set, value)
    return kept


def _made_at_first_use() -> Values:
    """Gives the decimal module's variable, with the value that it gets where it has none."""
    empty = contextvars.Context()
    empty.run(decimal.getcontext)
    return dict(empty)


def changed_in(other: contextvars.Context) -> Values:
    """Gives the variables that have another value in a context than they have here."""
    here = _made_at_first_use() | dict(contextvars.copy_context())
    return {v: value for v, value in other.items() if not _is_same(here.get(v, _UNSET), value)}


def _is_same(first: object, second: object) -> bool:
    if isinstance(first, decimal.Context) and isinstance(second, decimal.Context):
        return all(getattr(first, name) == getattr(second, name) for name in _DECIMAL_RULES)
    return first is second


def assign(values: Values) -> None:
    """Sets variables in the current context."""
    for variable, value in values.items():
        variable.set(value.copy() if isinstance(value, decimal.Context) else value)
