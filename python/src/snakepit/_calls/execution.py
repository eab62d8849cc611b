"""Runs a tool's function and delivers its chunks."""

from __future__ import annotations

import contextlib
import inspect
import os
import traceback
from typing import TYPE_CHECKING, Any, NoReturn

from snakepit import _values
from snakepit._calls import within
from snakepit._calls.call import Encoded, Returned
from snakepit._calls.interrupt import NO_TOOL
from snakepit._sessions.state import StatePort, store_changed, store_changed_async
from snakepit._tools.callresources import CallScope
from snakepit._tools.tothread import to_thread

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

    from snakepit._calls.cachedrun import CachedRun
    from snakepit._calls.call import Call


def run_tool(call: Call, positional: list[Any], named: dict[str, Any]) -> Any:
    """Runs a ``def`` tool, unless its cache has the result."""
    if call.cached is None:
        return _run(call, positional, named)
    with call.mask_interrupt():
        call.cached.search()
    found = call.cached.result()
    if found is not None:
        if (needs := call.tool.resources) is not None and needs.may_refuse:
            token = call.token or NO_TOOL
            within.run(CallScope(needs), named, token, lambda: None, call.raise_if_stopped)
        return Encoded(found)
    value = _run(call, positional, named)
    return _kept(call, call.cached, value)


def _kept(call: Call, cached: CachedRun, value: Any) -> Encoded:
    """Encodes a result, and gives it to the cache."""
    if type(value) is Encoded:  # the tool has returned a generator
        return value
    parts = value.data if type(value) is Returned else call.encode(value)
    if call.reason is None:  # a tool that was asked to stop may have returned half its work
        with call.mask_interrupt():
            cached.keep(parts, call.request.session, call.host_tools)
    return Encoded(parts)


def _run(call: Call, positional: list[Any], named: dict[str, Any]) -> Any:
    if call.tool.resources is None:
        return _run_function(call, positional, named)
    scope = CallScope(call.tool.resources)

    def work() -> Encoded:
        try:
            return _encoded_within(call, scope, _run_function(call, positional, named))
        finally:
            with call.mask_interrupt():
                call.end_threads()  # they may use the resources

    value = within.run(scope, named, call.token or NO_TOOL, work, call.raise_if_stopped)
    finish(call, call)  # for what the resources have changed at their end
    return value


def _encoded_within(call: Call, scope: CallScope, value: Any) -> Encoded:
    """Encodes a result before the call's resources end, since it may lead to their objects."""
    if type(value) is Encoded:
        return value
    parts = call.encode(value)
    if scope.has_steps:
        parts = _values.joined(parts)
        call.check_result(parts)
    return Returned(parts)


def _run_function(call: Call, positional: list[Any], named: dict[str, Any]) -> Any:
    try:
        value = result_of(call, call.tool.function(*positional, **named))
    except BaseException as e:
        if call.in_child():
            end_child(e)
        raise
    if call.in_child():
        end_child(None)
    finish(call, call)
    return value


def finish(call: Call | None, port: StatePort) -> None:
    """Follows a tool's return. Its threads may still fail the call, or change the state in place.

    call is None on the fast path, unless the call has been promoted.
    """
    if call is not None and call.has_threads():
        with call.mask_interrupt():
            call.end_threads()
    if port.live_state is not None:
        store_changed(port.live_state)


async def finish_async(call: Call | None, port: StatePort) -> None:
    """Does what finish does, on an event loop."""
    if call is not None and call.has_threads():
        await to_thread(call.end_threads)
    if port.live_state is not None:
        await store_changed_async(port.live_state)


def end_child(failure: BaseException | None) -> NoReturn:
    """Ends a forked child that has returned from its tool; only the parent ends the call."""
    status = 0
    if isinstance(failure, SystemExit) and isinstance(failure.code, int | None):
        status = failure.code or 0
    elif failure is not None:
        status = 1
        with contextlib.suppress(OSError):
            os.write(2, "".join(traceback.format_exception(failure)).encode(errors="replace"))
    os._exit(status & 0xFF)


def result_of(call: Call, value: Any) -> Any:
    """Gives the result of what a ``def`` tool has returned; chunks are delivered first."""
    if call.tool.signature.stream or inspect.isgenerator(value):
        return _deliver_chunks(call, value)
    if inspect.iscoroutine(value):
        value.close()
        msg = f"{call.tool.name} gave a coroutine: make it async def, so that it can be awaited"
        raise TypeError(msg)
    return value


def _deliver_chunks(call: Call, chunks: Any) -> Encoded:
    gathered: list[bytes] | None = [] if call.request.gathers else None
    iterator = iter(chunks)
    try:
        for chunk in iterator:
            call.deliver(chunk, gathered)
    finally:
        close = getattr(iterator, "close", None)
        if close is not None:
            close()
    return Encoded(b"" if gathered is None else call.request.codec.join(gathered))


async def run_async_tool(call: Call, positional: list[Any], named: dict[str, Any]) -> Any:
    """Runs an ``async def`` tool, unless its cache has the result."""
    if call.cached is None:
        return await _run_async(call, positional, named)
    call.cached.search()
    found = await call.cached.result_async()
    if found is not None:
        if (needs := call.tool.resources) is not None and needs.may_refuse:
            await within.run_async(CallScope(needs), named, _nothing, call.raise_if_stopped)
        return Encoded(found)
    value = await _run_async(call, positional, named)
    if call.in_child():
        return value
    return _kept(call, call.cached, value)


async def _nothing() -> None:
    """Stands for a tool whose result is in the cache."""


async def _run_async(call: Call, positional: list[Any], named: dict[str, Any]) -> Any:
    if call.tool.resources is None:
        return await _run_async_function(call, positional, named)
    scope = CallScope(call.tool.resources)

    async def work() -> Encoded:
        try:
            value = await _run_async_function(call, positional, named)
        except BaseException as e:
            if call.in_child():
                end_child(e)
            if call.has_threads():
                await to_thread(call.end_threads)
            raise
        if call.in_child():
            end_child(None)
        return _encoded_within(call, scope, value)

    value = await within.run_async(scope, named, work, call.raise_if_stopped)
    await finish_async(call, call)  # as in _run
    return value


async def _run_async_function(call: Call, positional: list[Any], named: dict[str, Any]) -> Any:
    value: Any = call.tool.function(*positional, **named)
    if hasattr(value, "__await__"):
        value = await value
    if _streams(call, value):
        value = await async_result_of(call, value)
    if not call.in_child():
        await finish_async(call, call)
    return value


async def async_result_of(call: Call, value: Any) -> Encoded:
    """Delivers the chunks of an ``async def`` tool, and gives its result."""
    gathered: list[bytes] | None = [] if call.request.gathers else None
    if hasattr(value, "__aiter__"):
        await _deliver_chunks_async(call, value, gathered)
    else:
        for chunk in value:
            await call.deliver_async(chunk, gathered)
    return Encoded(b"" if gathered is None else call.request.codec.join(gathered))


def _streams(call: Call, value: object) -> bool:
    return call.tool.signature.stream or inspect.isasyncgen(value)


async def _deliver_chunks_async(call: Call, chunks: Any, gathered: list[bytes] | None) -> None:
    iterator = aiter(chunks)
    try:
        async for chunk in iterator:
            await call.deliver_async(chunk, gathered)
    finally:
        close: Callable[[], Coroutine[Any, Any, None]] | None = getattr(iterator, "aclose", None)
        if close is not None:
            await close()
