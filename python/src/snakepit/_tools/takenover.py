"""The hooks of a session without a memory, under a host that has taken this worker over.

That host can't know whether the last one died in the middle of the session's move. So it sends
the restore hook before the session's first call, and the worker decides. That hook's argument
``taken_over`` is an epoch since which the session has had no other home.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit._api.adapter import Adapter
from snakepit._tools.hooks import CLOSE, RESTORE, SAVE, own_method
from snakepit._tools.toolbox import hook_tool

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._api.context import Context
    from snakepit._sessions.departures import Departures
    from snakepit._tools.hooks import Hook
    from snakepit._tools.toolbox import Tool, Toolbox

CAPABILITY: Final = "tracks_sessions"
_RESTORES_COPIES: Final = "restores_copies"


class _Run(msgspec.Struct, frozen=True):
    """One run of a hook."""

    session: str
    epoch: int
    has_memory: bool
    departures: Departures


class _Answer(msgspec.Struct, frozen=True):
    """The result of a hook for which no code of the adapter runs."""

    value: bytes | None = None


def capabilities_of(toolbox: Toolbox) -> tuple[str, ...]:
    """Gives what Describe says of an adapter with on_session_restore."""
    return (CAPABILITY, _RESTORES_COPIES) if _has(toolbox, RESTORE) else ()


def with_tracking(toolbox: Toolbox) -> Toolbox:
    """Gives an adapter with on_session_restore what the capability promises."""
    if not _has(toolbox, RESTORE):
        return toolbox
    steps: dict[Hook, Callable[[_Run, dict[str, Any]], _Answer | None]] = {RESTORE: _before_restore}
    if _has(toolbox, SAVE):
        steps[SAVE] = _before_save
    if not _has(toolbox, CLOSE):
        steps[CLOSE] = _note_close
    tools = {h.tool: _preceded(h, toolbox.hooks.get(h.tool), step) for h, step in steps.items()}
    return replace(toolbox, hooks=toolbox.hooks | tools)


def _has(toolbox: Toolbox, hook: Hook) -> bool:
    return hook.tool in toolbox.hooks and own_method(toolbox.adapter, hook, Adapter) is not None


def _absence(run: _Run, given: dict[str, Any]) -> _Answer | None:
    """Gives the saved bytes of a taken-over session that the adapter may lack."""
    last_epoch: int | None = given.get("taken_over")
    departure = run.departures.find(run.session)
    if not last_epoch:
        return None
    if departure is None:
        return _Answer() if run.departures.is_unknown(run.session) else None
    saved = departure.saved if departure.epoch >= last_epoch else None
    # Even without a close, the save hook may have given its only copy away.
    return _Answer(saved) if departure.has_left or saved is not None else None


def _before_restore(run: _Run, given: dict[str, Any]) -> _Answer | None:
    if absence := _absence(run, given):
        given["saved"] = absence.value
        return None
    return _Answer() if given.get("taken_over") else None


def _before_save(run: _Run, given: dict[str, Any]) -> _Answer | None:
    absence = _absence(run, given)
    if absence and run.departures.is_unknown(run.session):  # There is nothing to close either.
        run.departures.note_left(run.session, run.epoch)
    return absence


def _note_close(run: _Run, given: dict[str, Any]) -> None:
    if not given["moved"]:
        run.departures.note_unknown(run.session)
    elif not run.has_memory:
        run.departures.note_left(run.session, run.epoch)


def _preceded(
    hook: Hook, tool: Tool | None, step: Callable[[_Run, dict[str, Any]], _Answer | None]
) -> Tool:
    """Makes a hook that runs step, and then the tool unless step has answered."""

    def run(ctx: Context, **given: Any) -> Any:
        call: Any = ctx._port  # noqa: SLF001  the SDK's own
        session: str = call.request.session
        this = _Run(session, call.request.epoch, session in call.stays, call.departures)
        if answer := step(this, given):
            return answer.value
        return None if tool is None else tool.function(ctx=ctx, **given)

    async def run_async(ctx: Context, **given: Any) -> Any:
        value = run(ctx, **given)
        return value if value is None or isinstance(value, bytes) else await value

    is_async = tool is not None and tool.signature.is_async
    return hook_tool(hook, run_async if is_async else run, is_async=is_async)
