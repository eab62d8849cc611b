"""Runs a tool within its call's resources, for the long way, the fast path and batches."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, TypeVar

from snakepit._calls import interrupt

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from snakepit._tools.callresources import CallScope

T = TypeVar("T")


def run(
    scope: CallScope,
    named: dict[str, Any],
    token: interrupt.Token,
    work: Callable[[], T],
    raise_if_stopped: Callable[[], None],
) -> T:
    """Makes the resources, does the work, and ends them. No interrupt reaches their end.

    A tool that returns although it was asked to stop may have done half its work, so its resources
    see the cancel too.
    """
    try:
        try:
            scope.enter(named, token)
            value = work()
        finally:
            token.disarm()
        if scope.has_steps:
            raise_if_stopped()
    except BaseException as e:
        token.disarm()  # the interrupt, which comes once, may have come in the finally
        scope.exit(e)
        raise
    scope.exit(None)
    return value


async def run_async(
    scope: CallScope,
    named: dict[str, Any],
    work: Callable[[], Awaitable[T]],
    raise_if_stopped: Callable[[], None],
) -> T:
    """Does what run does, for an ``async def`` tool."""
    try:
        await scope.enter_async(named)
        value = await work()
        if scope.has_steps:
            raise_if_stopped()
    except BaseException as e:
        await _exit(scope, e)
        raise
    await _exit(scope, None)
    return value


async def _exit(scope: CallScope, failure: BaseException | None) -> None:
    task = asyncio.current_task()
    interrupt.ending_tasks.add(task)
    try:
        await scope.exit_async(failure)
    finally:
        interrupt.ending_tasks.discard(task)
        del failure  # its traceback leads to this frame
