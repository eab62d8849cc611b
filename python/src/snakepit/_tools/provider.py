"""A resource's function, with what is known about it when the adapter is read."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.keyedobjects import KeyedObjects
    from snakepit._tools.signature import Signature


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

    def has_session(self) -> bool:
        """Tells whether it gets the session, itself or through another resource."""
        needs = self.needs.values()
        return self.scope == "session" and any(p is None or p.has_session() for p in needs)

    def is_per_call(self) -> bool:
        """Tells whether each call makes or borrows its object."""
        return self.scope in ("key", "call")
