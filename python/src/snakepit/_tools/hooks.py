"""The session hooks: methods of an adapter that the host calls as tools with reserved names.

Since they are tools, slots, cancels, deadlines and errors work as for any other. Describe doesn't
list them. A misspelt hook, or one with the wrong parameters, is an error at the start: nothing
would call it, so the mistake would stay hidden.
"""

# The hints of what the host sends are needed at run time.
# ruff: noqa: TC001

from __future__ import annotations

import difflib
import functools
import inspect
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit import errors
from snakepit._api.context import Context
from snakepit._api.tool import RESERVED, DefinitionError, definition_of
from snakepit._sessions import memorytools
from snakepit._tools import reading
from snakepit._tools.lastingsession import LastingSession
from snakepit._tools.restoring import Restoring
from snakepit._tools.results.result import Result
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator

    from snakepit._sessions.session import Session
    from snakepit._tools.signature import Signature

_PREFIX: Final = "on_session_"
_MIGRATE: Final = "on_memory_migrate"


class Hook(msgspec.Struct, frozen=True):
    """A hook that an adapter may have."""

    attribute: str
    """The adapter's method."""
    tool: str
    """The reserved name by which the host calls it."""
    capability: str
    """The capability in Describe that announces the hook."""
    shape: Callable[..., object]
    """A function with the type hints of the arguments that the host sends."""
    more: tuple[str, ...] = ()
    """The arguments that the method gets after the session."""


# The SDK ignores **more, which a later host may send.


def _bare(ctx: Context, **more: Any) -> None: ...


def _restored(ctx: Context, state: dict[str, bytes], saved: bytes | None, **more: Any) -> None: ...


def _loaded(ctx: Context, restores: bool = False, **more: Any) -> bool | None: ...


def _closed(ctx: Context, moved: bool, **more: Any) -> None: ...


def _hook(word: str, shape: Callable[..., None], *more: str) -> Hook:
    tool = f"{RESERVED}session.{word}"
    return Hook(_PREFIX + word, tool, f"session_{word}", shape, more)


OPEN: Final = _hook("open", _bare)
RESTORE: Final = _hook("restore", _restored, "saved")
SAVE: Final = _hook("save", _bare)
CLOSE: Final = _hook("close", _closed, "moved")
HOOKS: Final = (OPEN, RESTORE, SAVE, CLOSE)
STOP: Final = _hook("stop", _bare)
"""Ends a session's resources when the host stops. It's the SDK's own: no adapter has a method."""
LOAD: Final = Hook("", memorytools.LOAD, "", _loaded)
"""Loads a session's memory. Every worker has it."""


def find(adapter: object, base: type) -> Iterator[tuple[Hook, Callable[..., Any], bool]]:
    """Finds the hooks that an adapter overrides.

    Args:
        adapter: its instance.
        base: the class whose own hooks are empty.

    Yields:
        Each hook, the function to run as a tool, and whether that is an ``async def``.

    Raises:
        DefinitionError: a hook has the wrong parameters or a misspelt name.
    """
    _refuse_misspelt(type(adapter))
    can_restore = own_method(adapter, RESTORE, base) is not None
    for hook in HOOKS:
        method = own_method(adapter, hook, base)
        if method is None:
            continue
        _check(hook, method, type(adapter))
        run = _run(hook, method, can_restore=can_restore)
        is_async = inspect.iscoroutinefunction(method)
        yield hook, _as_async(run) if is_async else run, is_async


def own_method(adapter: object, hook: Hook, base: type) -> Any:
    """Gives the adapter's method for a hook; None if it has only that of base, or none."""
    method = getattr(adapter, hook.attribute, None)
    return None if _plain(method) is getattr(base, hook.attribute) else method


def _plain(method: Any) -> Any:
    return getattr(method, "__func__", method)


def _refuse_misspelt(kind: type) -> None:
    """Refuses a method whose name is close to a hook's. Other names are the adapter's own."""
    words = [hook.attribute.removeprefix(_PREFIX) for hook in HOOKS]
    for name in dir(kind):
        is_like_migrate = name.startswith("on_memory_") and name != _MIGRATE
        if is_like_migrate and difflib.get_close_matches(name[len("on_memory_") :], ["migrate"], 1):
            msg = f"{kind.__qualname__}.{name} is no hook; did you mean {_MIGRATE}?"
            raise DefinitionError(msg)
        word = name.removeprefix(_PREFIX)
        if word == name or word in words:
            continue
        if meant := difflib.get_close_matches(word, words, 1):
            msg = f"{kind.__qualname__}.{name} is no hook; did you mean {_PREFIX}{meant[0]}?"
            raise DefinitionError(msg)


def _check(hook: Hook, method: Any, kind: type) -> None:
    where = f"{kind.__qualname__}.{hook.attribute}"
    wanted = f"def {hook.attribute}({', '.join(('self', 'session', *hook.more))})"
    if not callable(method):
        msg = f"{where} is a hook, so it's a method: {wanted}"
        raise DefinitionError(msg)
    if definition_of(_plain(method)) is not None:
        msg = f"{where} is a hook, which the host calls by itself: it can't be a tool as well"
        raise DefinitionError(msg)
    if inspect.isgeneratorfunction(method) or inspect.isasyncgenfunction(method):
        msg = f"{where} yields, and a hook returns: {wanted}"
        raise DefinitionError(msg)
    try:
        read_signature(method).bind(None, *hook.more)
    except TypeError as e:
        msg = f"{where} can't be called with {', '.join(('session', *hook.more))} ({e}): {wanted}"
        raise DefinitionError(msg) from None


def read_ahead(kind: type, base: type) -> None:
    """Fills signature_of's cache for the hooks that a class has."""
    for hook in HOOKS:
        method: Any = getattr(kind, hook.attribute, None)
        if method is not None and method is not getattr(base, hook.attribute):
            signature_of(hook, is_async=inspect.iscoroutinefunction(method))


@functools.cache
def signature_of(hook: Hook, *, is_async: bool) -> Signature:
    """Gives the signature of a hook as a tool."""
    signature = reading.read(hook.tool, hook.shape)
    return replace(signature, is_async=is_async, result=Result(hook.tool, Any, {}))


def _run(hook: Hook, method: Callable[..., Any], *, can_restore: bool) -> Callable[..., Any]:
    def run(ctx: Context, **given: Any) -> Any:
        session = _session_of(ctx, given)
        is_inherited = bool(given.get("inherited"))
        restoring = Restoring(ctx, is_inherited=is_inherited) if can_restore else None
        if restoring is not None:
            is_leaving = hook is CLOSE and given["moved"]
            if restoring.is_due() and (hook is SAVE or is_leaving):
                return restoring.saved() if hook is SAVE else None
            if hook is SAVE:
                restoring.note_saving()
            if is_leaving:
                restoring.note_left(given.get("saved"))
            elif hook is CLOSE:
                restoring.note_ended()
            if hook in (OPEN, RESTORE):
                restoring.note_arriving(given.get("saved"))
            if hook is RESTORE:
                given["saved"] = restoring.begin_restore(given["saved"])
        value = method(session, *(given[name] for name in hook.more))
        if inspect.iscoroutine(value):
            return _result_of(hook, value, restoring)
        return _result(hook, value, restoring)

    return run


def _as_async(run: Callable[..., Any]) -> Callable[..., Any]:
    async def run_async(ctx: Context, **given: Any) -> Any:
        value = run(ctx, **given)
        return await value if inspect.iscoroutine(value) else value

    return run_async


def _session_of(ctx: Context, given: dict[str, Any]) -> Session:
    if ctx.session is None:
        text = f"{ctx.tool} needs a session, and this call has none"
        raise errors.InvalidArgumentsError(text)
    if "state" in given:
        ctx.session.state.seed(given["state"])
    return LastingSession.of(ctx.session)


async def _result_of(hook: Hook, work: Awaitable[Any], restoring: Restoring | None) -> bytes | None:
    return _result(hook, await work, restoring)


def _result(hook: Hook, value: Any, restoring: Restoring | None) -> bytes | None:
    if restoring is not None and hook in (OPEN, RESTORE):
        restoring.note_restored()
    if hook is not SAVE:
        return None
    if value is not None and type(value) not in (bytes, bytearray, memoryview):
        msg = f"{hook.attribute} gives bytes or None, not {type(value).__name__}"
        raise TypeError(msg)
    saved = None if value is None else bytes(value)
    if restoring is not None:
        restoring.note_saved(saved)
    return saved
