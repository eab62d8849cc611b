"""Runs the adapter's code for a call on the fast path: its arguments, its tool and its result.

Hosts, released ones too, find a tool in a stack by the names run_tool and run_async_tool.
"""

from __future__ import annotations

from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from snakepit import _values
from snakepit._api import context, jobs, mcpclient
from snakepit._calls import within
from snakepit._calls.call import Encoded
from snakepit._calls.execution import async_result_of, end_child, finish, finish_async, result_of
from snakepit._lane.forms import codec_for
from snakepit._telemetry import tracing
from snakepit._tools.callresources import CallScope
from snakepit._tools.tothread import to_thread

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from snakepit._lane.plaincall import PlainCall
    from snakepit._tools.callresources import CallNeeds

Outcome: TypeAlias = tuple[_values.Parts, BaseException | None]
"""The encoded result, or the failure."""

_UNFINISHED: Final = frozenset({GeneratorType, CoroutineType})
_set_running: Final = context.running.set
_enter: Final = context.under_way.add
_leave: Final = context.leave


def run_traced(plain: PlainCall) -> Outcome:
    """Does what run_tool does, for a call with metadata."""
    with tracing.of_call(plain.asked.metadata or {}):
        return run_tool(plain)


def run_tool(plain: PlainCall) -> Outcome:
    """Runs a ``def`` tool."""
    token, named = plain.token, None
    try:
        try:
            named = _arguments(plain)
            token.arm()
            needs = plain.tool.resources
            value = plain.tool.function(**named) if needs is None else _within(plain, needs, named)
            if type(value) in _UNFINISHED:
                value = result_of(plain.promoted(), value)
            if (plain.call or plain.live_state is not None) and not plain.path.in_child:
                finish(plain.call, plain)
        finally:
            token.disarm()
        return _encoded(plain, value), None
    except BaseException as e:  # noqa: BLE001  SystemExit too: a tool never ends its worker
        token.disarm()  # the interrupt, which comes once, may have come in the finally
        return _failed(plain, e, has_run=named is not None)
    finally:
        _leave(plain)


async def run_async_tool(plain: PlainCall) -> Outcome:
    """Runs an ``async def`` tool."""
    named = None
    try:
        named = _arguments(plain)
        needs = plain.tool.resources
        value = (
            plain.tool.function(**named) if needs is None else _within_async(plain, needs, named)
        )
        if hasattr(value, "__await__"):
            value = await value
        if type(value) is AsyncGeneratorType:
            value = await async_result_of(plain.promoted(), value)
        if (plain.call or plain.live_state is not None) and not plain.path.in_child:
            await finish_async(plain.call, plain)
        return _encoded(plain, value), None
    except BaseException as e:  # noqa: BLE001  as in run_tool
        return _failed(plain, e, has_run=named is not None)
    finally:
        _leave(plain)


def _within(plain: PlainCall, needs: CallNeeds, named: dict[str, Any]) -> Encoded:
    """Runs a ``def`` tool that has resources for its call."""
    scope = CallScope(needs)

    def work() -> Encoded:
        try:
            value = plain.tool.function(**named)
            if type(value) in _UNFINISHED:
                value = result_of(plain.promoted(), value)
        except BaseException as e:
            if plain.path.in_child:
                end_child(e)
            if plain.call is not None:
                with plain.token:
                    plain.call.end_threads()  # they may use the resources
            raise
        if (plain.call or plain.live_state is not None) and not plain.path.in_child:
            finish(plain.call, plain)
        return _encoded_within(plain, scope, value)

    return within.run(scope, named, plain.token, work, plain.raise_if_stopped)


def _within_async(plain: PlainCall, needs: CallNeeds, named: dict[str, Any]) -> Awaitable[Encoded]:
    """Runs an ``async def`` tool that has resources for its call."""
    scope = CallScope(needs)

    async def work() -> Encoded:
        try:
            value = plain.tool.function(**named)
            if hasattr(value, "__await__"):
                value = await value
            if type(value) is AsyncGeneratorType:
                value = await async_result_of(plain.promoted(), value)
        except BaseException as e:
            if plain.path.in_child:
                end_child(e)
            if plain.call is not None and plain.call.has_threads():
                await to_thread(plain.call.end_threads)
            raise
        if (plain.call or plain.live_state is not None) and not plain.path.in_child:
            await finish_async(plain.call, plain)
        return _encoded_within(plain, scope, value)

    return within.run_async(scope, named, work, plain.raise_if_stopped)


def _encoded_within(plain: PlainCall, scope: CallScope, value: Any) -> Encoded:
    """Encodes a result before the call's resources end, since it may lead to their objects."""
    parts = _encoded(plain, value)
    if scope.has_steps:
        parts = _values.joined(parts)
        if len(parts) > plain.lane.theirs.max_payload or len(parts) > jobs.MAX_RESULT:
            plain.promoted().check_result(parts)
    return Encoded(parts)


def _arguments(plain: PlainCall) -> dict[str, Any]:
    asked, tool = plain.asked, plain.tool
    _set_running(plain)
    _enter(plain)
    named = tool.arguments(asked.payload or plain.lane.arguments_of(asked))
    if tool.context:
        named[tool.context] = plain.context()
    return named


def _encoded(plain: PlainCall, value: Any) -> _values.Parts:
    asked, dispatcher = plain.asked, plain.path.dispatcher
    if plain.path.in_child:
        end_child(None)
    if type(value) is Encoded:
        return value.data
    result = plain.tool.result
    parts: _values.Parts | None = None
    if type(value) in result.plain_types and not asked.form:
        parts = _values.encode_plain(value)
    if parts is None:
        parts = result.encode(
            value,
            codec_for(asked),
            dispatcher.knobs,
            strict=dispatcher.strict,
            declared=asked.declared,
            pictures=mcpclient.pictures_for(asked.metadata) if asked.metadata else None,
        )
    # A result is kept after it's sent, when the host may use the arguments' memory again.
    if asked.keep and plain.tool.in_place:
        return _values.joined(parts)
    return parts


def _failed(plain: PlainCall, failure: BaseException, *, has_run: bool) -> Outcome:
    if plain.path.in_child:
        end_child(failure)
    if not has_run:
        plain.promoted().started = 0.0
    return b"", plain.promoted().described(failure)
