"""A resource's function, with what is known about it when the adapter is read."""

from __future__ import annotations

from dataclasses import dataclass, field
from types import UnionType
from typing import TYPE_CHECKING, Annotated, Any, Final, Union, get_args, get_origin

from snakepit._tools.hints import bare, unaliased

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from inspect import Parameter

    from snakepit._tools.keyedobjects import KeyedObjects
    from snakepit._tools.signature import Signature

_UNIONS: Final = (Union, UnionType)


@dataclass(eq=False)
class Provider:
    """Makes the objects of one type."""

    function: Callable[..., Any]
    scope: str
    kind: Any
    needs: dict[str, Provider | None]
    """By parameter; None stands for the session, or in a call's resource for the Context."""
    yields: bool
    arguments: Signature | None = None
    """The parameters that adapter_args fill."""
    is_lazy: bool = False
    """It's made at its first use, and not when the worker starts."""
    autouse: bool = False
    keyed: KeyedObjects | None = None
    """Has the objects of a resource with a key."""
    sent: dict[str, tuple[Parameter, Any]] = field(
        default_factory=dict[str, "tuple[Parameter, Any]"]
    )
    """The parameters of a call's resource that the caller fills, each with its hint."""

    def has_session(self) -> bool:
        """Tells whether it gets the session, itself or through another resource."""
        needs = self.needs.values()
        return self.scope == "session" and any(p is None or p.has_session() for p in needs)

    def is_per_call(self) -> bool:
        """Tells whether each call makes or borrows its object."""
        return self.scope in ("key", "call")


def named_by(hint: Any, providers: Sequence[Provider]) -> Provider | None:
    """Finds the resource whose type is closest to a hint, which may add ``Annotated`` and None."""
    for kind in _peeled(hint):
        for p in providers:
            if p.kind == kind:
                return p
    optional = (p for p in providers if p.scope == "call" and get_origin(p.kind) in _UNIONS)
    return next((p for p in optional if bare(p.kind) == bare(hint)), None)


def _peeled(hint: Any) -> Iterator[Any]:
    """Gives a hint, and what is left after each of its aliases, ``Annotated`` and None has gone."""
    yield hint
    yield (plain := unaliased(hint))
    origin, parts = get_origin(plain), [p for p in get_args(plain) if p is not type(None)]
    if origin is Annotated:
        if len(parts) > 2:  # nested ones are flattened
            yield from _peeled(Annotated[*parts[:-1]])
        else:
            yield from _peeled(parts[0])
    elif origin in _UNIONS and len(parts) == 1:
        yield from _peeled(parts[0])
