"""A tool's own timeout, which ``@tool(timeout=…)`` sets."""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import AsyncIterator, Iterator  # noqa: TC003  the SDK reads the hints
from typing import TYPE_CHECKING, Any

import pytest

from snakepit import Adapter, Context, DefinitionError, errors, tool
from snakepit.testing import Harness
from worker_host import WorkerProcess

if TYPE_CHECKING:
    from pathlib import Path

FOREVER = 600.0


class Slow(Adapter):
    @tool(timeout=0.05)
    def plain(self) -> None:
        while True:
            time.sleep(0.001)

    @tool(timeout=0.05)
    async def later(self) -> None:
        await asyncio.sleep(FOREVER)

    @tool(timeout=0.05)
    def chunks(self) -> Iterator[int]:
        while True:
            yield 1
            time.sleep(0.001)

    @tool(timeout=0.05)
    async def chunks_later(self) -> AsyncIterator[int]:
        yield 1
        await asyncio.sleep(FOREVER)

    @tool(timeout=0.05, cancel="cooperative")
    def polite(self, ctx: Context) -> None:
        while True:
            ctx.check()
            time.sleep(0.001)


@pytest.mark.parametrize("name", ["plain", "later", "chunks", "chunks_later", "polite"])
def test_tool_is_stopped_at_its_own_timeout(name: str) -> None:
    with Harness(Slow) as slow, pytest.raises(errors.DeadlineError) as caught:
        slow.call(name)
    assert "its own timeout of 0.05 s" in caught.value.message
    assert "@tool(timeout=…)" in caught.value.hint
    assert caught.value.may_have_run


def test_context_shows_the_sooner_of_both_limits() -> None:
    @tool(timeout=100)
    def left(ctx: Context) -> float:
        assert ctx.remaining is not None
        return ctx.remaining

    with Harness(left, timeout=1000) as tools:
        assert 50 < tools.call("left") <= 100
        tools.timeout = 50
        assert tools.call("left") <= 50


def test_time_in_the_queue_does_not_count() -> None:
    go = threading.Event()

    class Queue(Adapter):
        @tool
        def hold(self) -> None:
            go.wait()

        @tool(timeout=10)
        def quick(self) -> str:
            return "done"

    with Harness(Queue) as queue:
        holding = queue.start("hold")
        waiting = queue.start("quick")
        queue._dispatcher.expire(time.monotonic() + 50)  # as if it were that late
        go.set()
        holding.result()
        assert waiting.result() == "done"


@pytest.mark.parametrize("timeout", [0, -1, float("nan"), float("inf"), 1e30, True, "5s"])
def test_timeout_that_is_no_number_of_seconds_is_refused(timeout: Any) -> None:
    with pytest.raises(DefinitionError, match="timeout is a number of seconds above 0"):

        @tool(timeout=timeout)
        def a() -> None: ...


SOURCE = """
import time
from snakepit import tool

@tool(timeout=0.2)
def sleep() -> None:
    time.sleep(600)

@tool
def free() -> None: ...
"""


def test_worker_interrupts_and_announces_it(tmp_path: Path) -> None:
    with WorkerProcess(tmp_path, SOURCE) as worker:
        timeouts = {t.name: t.timeout_us for t in worker.describe().tools}
        assert timeouts == {"sleep": 200_000, "free": 0}
        with worker.lane() as host:
            error = host.error("sleep")
            assert (error.reason, error.may_have_run) == ("deadline", True)
            assert host.call("free") is None


def test_partial_result_after_a_callers_deadline_is_logged(caplog) -> None:
    begun = threading.Event()

    @tool(cancel="cooperative")
    def partial(ctx: Context) -> int:
        begun.set()
        while not ctx.cancelled:
            time.sleep(0.001)
        return 1

    with Harness(partial, timeout=100) as tools:
        call = tools.start("partial")
        begun.wait()
        tools._dispatcher.expire(time.monotonic() + 200)
        assert call.result() == 1
    assert "partial has returned after its caller's deadline" in caplog.text
