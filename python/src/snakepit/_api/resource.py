"""The decorators that mark a function as a resource. ``_tools.resources`` finds and runs these."""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Any, Final, Literal, overload

from snakepit._api.tool import DefinitionError, F

if TYPE_CHECKING:
    from collections.abc import Callable

MARK: Final = "__snakepit_resource__"
SCOPES: Final = ("preload", "worker", "session")
"""A resource can use resources of its own scope, and of the scopes before it in this list."""


@overload
def resource(function: F, /) -> F: ...


@overload
def resource(*, scope: Literal["worker", "session"] = "worker") -> Callable[[F], F]: ...


def resource(
    function: F | None = None, /, *, scope: Literal["worker", "session"] = "worker"
) -> F | Callable[[F], F]:
    """Makes a module's function the source of its return type, for the tools of that module.

    A parameter with that type gets the object, and is no argument. A function that yields its
    object goes on when the worker or the session ends. It may be ``async def``, and have other
    resources as parameters, and in a session the ``Session``.

    A parameter gets the resource only if its hint is the type alone, without ``| None`` or
    ``Annotated``. A resource can take only resources that live at least as long. A worker's
    resources are made before the adapter's ``setup``, and end after its ``close``, the newest
    first.

    A session's resource counts as an ``on_session_restore``, so a strict session goes on after a
    reload, with a new object. It may keep the ``Session``, but not files in ``ctx.tempdir``. It
    ends before ``on_session_close``. When the host stops, it has the rest of ``shutdown_timeout``
    and at least 5 s to end, and what it writes to the state is stored.

    A function that yields may also have ``contextlib.contextmanager`` or ``asynccontextmanager``.
    The context variables that a session's resource sets are set in each call that takes the
    resource.
    """
    if scope not in SCOPES[1:]:
        msg = f"a resource's scope is 'worker' or 'session', not {scope!r}"
        raise DefinitionError(msg)

    def mark(function: F) -> F:
        setattr(function, MARK, scope)
        return function

    return mark if function is None else mark(function)


def preload(function: F, /) -> F:
    """Makes a resource that is loaded before workers are forked, so that they share its memory.

    Each parameter that isn't another resource comes from the knob adapter_args.

    The adapter's class gets such an argument too if its ``__init__`` names it.
    """
    if is_generator(function) or inspect.iscoroutinefunction(function):
        msg = f"@preload takes a plain def: use @resource for {function.__name__}"
        raise DefinitionError(msg)
    setattr(function, MARK, "preload")
    return function


def is_generator(function: Callable[..., Any]) -> bool:
    """Reports whether a function is a generator, plain or async."""
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
