"""A resource's function, with what is known about it when the adapter is read."""

from __future__ import annotations

from dataclasses import dataclass, field
from types import UnionType
from typing import TYPE_CHECKING, Annotated, Any, Final, Union, get_args, get_origin

from snakepit._tools.hints import bare, unaliased

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from inspect import Parameter

    from snakepit._tools.keyedobjects import KeyedObjects
    from snakepit._tools.signature import Signature

_GENERAL_MODULES: Final = ("builtins", "typing", "collections.abc", "contextlib")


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


def yielded_kind(hint: Any) -> Any:
    """Gives the T of a generator's ``Iterator[T]``, or the class that its hint names directly."""
    if get_args(hint):
        return get_args(hint)[0]
    is_own_class = getattr(hint, "__module__", "builtins") not in _GENERAL_MODULES
    return hint if is_own_class else None


def named_by(hint: Any, providers: Sequence[Provider]) -> Provider | None:
    """Finds the resource whose type is closest to a hint: ``Annotated`` and None may be added."""
    plain = unaliased(hint)
    inner = get_args(plain)[0] if get_origin(plain) is Annotated else plain
    for kind in (hint, plain, inner, bare(hint)):
        for p in providers:
            if p.kind == kind:
                return p
    return next((p for p in providers if _may_be_none(p) and bare(p.kind) == bare(hint)), None)


def _may_be_none(p: Provider) -> bool:
    """Recognizes a call's resource with the type ``T | None``, where T is a class of its own."""
    is_union = get_origin(p.kind) in (Union, UnionType)
    return p.scope == "call" and is_union and bare(p.kind).__module__ not in _GENERAL_MODULES
