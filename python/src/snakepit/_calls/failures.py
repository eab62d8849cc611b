"""Lets go of the exception that has ended a call, so that the tool's variables are freed at once.

An exception leads to the frames that it has passed, and to their callers. If one of those frames
holds the exception, all their variables live until a garbage collection. So the code that catches a
tool's exception replaces it by a Described, and keeps no other reference. The adapter's frames stay
as they are: an exception that the adapter keeps still has its variables, as in plain Python.
"""

from __future__ import annotations

import contextlib
import inspect
import traceback
from typing import TYPE_CHECKING, Final

from snakepit._calls import wire

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit import errors

_RESUMABLE: Final = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
# These read an exception without running code of its class.
_TRACEBACK: Final = vars(BaseException)["__traceback__"].__get__
_CAUSE: Final = vars(BaseException)["__cause__"].__get__
_CONTEXT: Final = vars(BaseException)["__context__"].__get__
_MEMBERS: Final = vars(BaseExceptionGroup)["exceptions"].__get__


class Described(BaseException):
    """Stands for a tool's exception, and has only the caller's error. It's never raised."""

    def __init__(self, error: errors.Error, *, with_cause: bool) -> None:
        super().__init__()
        self.error = _without_frames(error)
        if with_cause:
            self.error.__cause__ = error.__cause__


def _without_frames(error: errors.Error) -> errors.Error:
    """Copies an error, which may be the very exception that the tool has raised."""
    try:
        bare = type(error).__new__(type(error))
        bare.args = error.args
        vars(bare).update(vars(error))
    except Exception:  # noqa: BLE001  its class may be the adapter's
        return error
    return bare


def clear_own_frames(raised: BaseException) -> None:
    """Empties the SDK's ended frames in the tracebacks, since some hold what they have raised."""
    for found in _related(raised):
        for frame, _ in traceback.walk_tb(_TRACEBACK(found)):
            is_own = wire.is_of_sdk(frame) or frame.f_globals is vars(contextlib)  # ExitStack's
            # Before Python 3.13, clear closes a suspended generator or coroutine.
            if is_own and not frame.f_code.co_flags & _RESUMABLE:
                with contextlib.suppress(RuntimeError):  # it's still running
                    frame.clear()


def _related(raised: BaseException) -> Iterator[BaseException]:
    """Gives an exception with its causes, contexts and members, each once."""
    seen: set[int] = set()
    left: list[BaseException | None] = [raised]
    while left:
        found = left.pop()
        if found is None or id(found) in seen:
            continue
        seen.add(id(found))
        yield found
        left += _CAUSE(found), _CONTEXT(found)
        if issubclass(type(found), BaseExceptionGroup):
            left += _MEMBERS(found)
