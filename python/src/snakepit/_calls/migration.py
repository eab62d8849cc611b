"""Unpickles a checkpoint for a call, with the adapter's on_memory_migrate if that's needed."""

from __future__ import annotations

import asyncio
import inspect
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors
from snakepit._api.adapter import Adapter
from snakepit._api.tool import definition_of
from snakepit._calls import wire
from snakepit._sessions import memorytools
from snakepit._sessions.memory.checkpoint import Checkpoint, keys_at_fault, migrated
from snakepit._sessions.pickling import failures
from snakepit._sessions.session import Session
from snakepit._tools.lastingsession import LastingSession
from snakepit._tools.toolloop import ToolLoop, outcome_of

if TYPE_CHECKING:
    from collections.abc import Awaitable, Sequence

    from snakepit._calls.call import Call
    from snakepit._sessions.memory.image import Image
    from snakepit._sessions.memory.memory import Memory

_MAX_NAMED: Final = 8


class Migration:
    """Turns checkpoints into memories."""

    def __init__(self, adapter: object | None, loop: ToolLoop) -> None:
        """Takes the adapter's instance, and the loop of its ``async def`` code."""
        hook: Any = getattr(adapter, "on_memory_migrate", None)
        function = getattr(hook, "__func__", hook)
        is_own = callable(hook) and function is not Adapter.on_memory_migrate
        self._hook = hook if is_own and definition_of(function) is None else None
        self._adapter = adapter
        self._loop = loop

    def unpickle(self, image: Image, call: Call) -> Memory:
        """Makes the memory of a call's session.

        Raises:
            ToolFailedError: neither pickle nor the hook can make it.
        """
        image.adapter = self._adapter
        try:
            return image.unpickle()
        except Exception as e:
            if failures.is_passing(e):  # a hook might throw a good checkpoint away
                advice = "raise limit_memory" if isinstance(e, MemoryError) else "call again"
                raise _failure("can't be loaded now", e, advice) from e
            if self._hook is None:
                advice = "bring the old code back, or convert it in on_memory_migrate"
                raise _failure("can't be unpickled", e, advice, image.keys_at_fault({})) from e
            checkpoint = Checkpoint(image, e)
        try:
            return migrated(checkpoint, self._run_hook(checkpoint, call))
        except Exception as e:
            keys = keys_at_fault(checkpoint, e)
            raise _failure("can't be migrated", e, "mend on_memory_migrate", keys) from e

    def _run_hook(self, checkpoint: Checkpoint, call: Call) -> object:
        request = call.request
        session = Session(call, request.session, home=not request.away, epoch=request.epoch)
        hook: Any = self._hook
        result = hook(LastingSession.of(session), checkpoint)
        if not inspect.isawaitable(result):
            return result
        if request.tool == memorytools.LOAD:
            return _await(result, self._loop, call)
        # A tool that waits for the memory may be blocking the adapter's loop.
        loop = ToolLoop()
        try:
            return _await(result, loop, call)
        finally:
            loop.close()


def _await(work: Awaitable[Any], loop: ToolLoop, call: Call) -> object:
    with call.mask_interrupt():
        future = asyncio.run_coroutine_threadsafe(outcome_of(work), loop.start())
        future.add_done_callback(lambda _: call.notify())
        try:
            call.wait(future.done)
        finally:
            future.cancel()
    value, failure = future.result()
    if failure is not None:
        raise failure
    return value


def _failure(what: str, cause: Exception, advice: str, keys: Sequence[str] = ()) -> errors.Error:
    described = wire.describe(cause)
    text = f"the checkpoint of the session's memory {what}: {described.type}: {described.message}"
    if keys:
        more = f" and {len(keys) - _MAX_NAMED} more" if len(keys) > _MAX_NAMED else ""
        named = ", ".join(map(repr, keys[:_MAX_NAMED]))
        text += f" (in the {'key' if len(keys) == 1 else 'keys'} {named}{more})"
    hint = f"the checkpoint is kept; {advice}, or close the session to begin anew"
    return errors.ToolFailedError(wire.cut(text), hint=hint, exception=described)
