"""The decorators that mark a function as a resource. ``_tools.resources`` finds and runs these."""

from __future__ import annotations

import inspect
import math
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Literal, overload

from snakepit._api.durations import seconds_of
from snakepit._api.tool import DefinitionError, F

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

MARK: Final = "__snakepit_resource__"
SCOPES: Final = ("preload", "worker", "key", "session", "call")
"""A resource can use resources of its own scope, and of the scopes before it in this list.

Only a call knows its key, so only its resources can use those with a key.
"""
_KEEP: Final = 8

defining_modules: Final[set[str]] = set()
"""The names of the modules in which this process has defined resources."""


@dataclass(frozen=True, slots=True)
class Declared:
    """What a resource's decorator says."""

    scope: str
    autouse: bool = False
    key: tuple[str, ...] = ()
    keep: int = _KEEP
    ttl: float = math.inf


@overload
def resource(function: F, /) -> F: ...


@overload
def resource(
    *,
    scope: Literal["worker", "session", "call"] = "worker",
    autouse: bool = False,
    key: str | Sequence[str] = (),
    keep: int | None = None,
    ttl: float | str | None = None,
) -> Callable[[F], F]: ...


def resource(
    function: F | None = None,
    /,
    *,
    scope: Literal["worker", "session", "call"] = "worker",
    autouse: bool = False,
    key: str | Sequence[str] = (),
    keep: int | None = None,
    ttl: float | str | None = None,
) -> F | Callable[[F], F]:
    """Makes a function the source of its return type, for an adapter whose module has it.

    A parameter with that type gets the object, and is no argument. A function that yields its
    object goes on when the worker, the session or the call ends. It may be ``async def``, and have
    other resources as parameters. A session's resource may take the ``Session``, and a call's the
    ``Context``.

    If the function is in another module, import it by its name into the adapter's module.

    A parameter also gets the resource if its hint adds ``| None`` or ``Annotated`` to the type. A
    resource can take only resources that live at least as long. A worker's
    resources are made before the adapter's ``setup``, and end after its ``close``, the newest
    first.

    A session's resource counts as an ``on_session_restore``, so a strict session goes on after a
    reload, with a new object. It may keep the ``Session``, but not files in ``ctx.tempdir``. It
    ends before ``on_session_close``. When the host stops, it has the rest of ``shutdown_timeout``
    and at least 5 s to end, and what it writes to the state is stored.

    Each other parameter of a call's resource is an argument of the tools that use the resource. A
    tool needn't declare it, and if it does, the tool's hint and default count.

    A call's resource is made before the tool, and ends after the result is serialized and before
    the answer is sent. The tool's exception or cancel is raised at its ``yield``, and the call
    fails even if the resource catches it. An exception after the ``yield`` fails the call, and no
    cancel interrupts that code. A ``def`` resource runs in the tool's thread, which for an ``async
    def`` tool is that of the event loop. A stream has one object until its last chunk. A batch has
    one for all its calls, and sees a failure only if none of them succeeds. A call's resources run
    also if the result comes from the cache, so a batch with a cache can't have any.

    A resource with a key takes the key's arguments and the worker's resources. Calls that want the
    same key wait for one load, and only they fail if it fails. No object ends while a call uses
    it, so a worker with several slots may have more than ``keep`` objects for a while. A worker
    ends an old object before it loads a new one. If the tool or the resource is ``async def``,
    a cancel of the call doesn't interrupt the load.

    A function that yields may also have ``contextlib.contextmanager`` or ``asynccontextmanager``.
    The context variables that a session's resource sets are set in each call that takes the
    resource.

    Args:
        function: makes the object.
        scope: how long an object lasts.
        autouse: every tool gets this resource of a call, also without a parameter for it.
        key: the names of the tool's arguments by which the object is made. Their values must be
            hashable. In a batch tool they aren't lists, since a batch has one key.
        keep: for how many keys a worker keeps the objects; 8 by default.
        ttl: after how long a key's object is made anew: seconds, or a text like ``5m``.

    Raises:
        DefinitionError: the options don't fit each other.
    """
    if scope not in ("worker", "session", "call"):
        msg = f"a resource's scope is 'worker', 'session' or 'call', not {scope!r}"
        raise DefinitionError(msg)
    if autouse and scope != "call":
        raise DefinitionError("autouse needs scope='call'")
    declared = Declared(scope, autouse)
    if key or keep is not None or ttl is not None:
        declared = _keyed(scope, (key,) if isinstance(key, str) else tuple(key), keep, ttl)

    def mark(function: F) -> F:
        return _mark(function, declared)

    return mark if function is None else mark(function)


def _keyed(scope: str, key: tuple[str, ...], keep: int | None, ttl: float | str | None) -> Declared:
    if not key or scope != "worker":
        raise DefinitionError("keep and ttl need a key, and a resource with a key takes no scope")
    if keep is not None and (type(keep) is not int or keep < 1):
        msg = f"a resource's keep is a whole number from 1 on, not {keep!r}"
        raise DefinitionError(msg)
    seconds = math.inf if ttl is None else seconds_of(ttl)
    if not seconds:
        msg = f"a resource's ttl is seconds above 0, or a text like '5m', not {ttl!r}"
        raise DefinitionError(msg)
    return Declared("key", key=key, keep=keep or _KEEP, ttl=seconds)


def preload(function: F, /) -> F:
    """Makes a resource that is loaded before workers are forked, so that they share its memory.

    Each parameter that isn't another resource comes from the knob adapter_args.

    The adapter's class gets such an argument too if its ``__init__`` names it.
    """
    if is_generator(function) or inspect.iscoroutinefunction(function):
        msg = f"@preload takes a plain def: use @resource for {function.__name__}"
        raise DefinitionError(msg)
    return _mark(function, Declared("preload"))


def _mark(function: F, declared: Declared) -> F:
    setattr(function, MARK, declared)
    defining_modules.add(function.__module__)
    return function


def is_generator(function: Callable[..., Any]) -> bool:
    """Reports whether a function is a generator, plain or async."""
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
