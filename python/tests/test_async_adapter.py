"""Adapters whose setup, close and hooks are ``async def``."""

from __future__ import annotations

import asyncio
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

import pytest

from snakepit import Adapter, DefinitionError, Session, current, tool
from snakepit.testing import Harness
from worker_host import PATIENCE, WorkerProcess

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


class Loops(Adapter):
    """Notes the loop of each of its methods."""

    def __init__(self) -> None:
        self.seen: list[asyncio.AbstractEventLoop] = []

    async def setup(self) -> None:
        await asyncio.sleep(0)
        self.seen.append(asyncio.get_running_loop())
        self.background = asyncio.create_task(asyncio.Event().wait())

    async def close(self) -> None:
        await asyncio.sleep(0)
        self.seen.append(asyncio.get_running_loop())

    async def on_session_open(self, session: Session) -> None:  # noqa: ARG002
        self.seen.append(asyncio.get_running_loop())

    @tool
    async def work(self) -> bool:
        self.seen.append(asyncio.get_running_loop())
        return self.background.done()


def test_setup_hooks_tools_and_close_share_one_loop() -> None:
    with Harness(Loops, session="s") as loops:
        assert loops.call("work") is False
        adapter = loops.adapter
    assert len(adapter.seen) == 4
    assert len(set(adapter.seen)) == 1


@pytest.mark.parametrize("failure", [ValueError("no"), SystemExit(3), asyncio.CancelledError()])
def test_failure_of_an_async_setup_is_raised(failure: BaseException) -> None:
    class Failing(Loops):
        async def setup(self) -> None:
            await asyncio.sleep(0)
            raise failure

    with pytest.raises(type(failure)):
        Harness(Failing)


def test_setup_that_yields_is_refused() -> None:
    class Lifespan(Adapter):
        def setup(self) -> Iterator[None]:  # type: ignore[override]
            yield

        @tool
        def work(self) -> None: ...

    with pytest.raises(DefinitionError, match=r"Lifespan\.setup yields"):
        Harness(Lifespan)


def test_host_tool_may_be_async() -> None:
    async def double(n: int) -> int:
        await asyncio.sleep(0)
        return 2 * n

    @tool
    def ask() -> int:
        return current().call("double", n=2)

    with Harness(ask) as tools:
        tools.host_tool("double", double)
        assert tools.call("ask") == 4


class Connected(Adapter):
    """Has something that its tools need until they have cleaned up."""

    slots = 2

    def __init__(self) -> None:
        self.open = True
        self.begun = threading.Semaphore(0)
        self.found: list[bool] = []

    def close(self) -> None:
        self.open = False

    @tool
    async def wait(self) -> None:
        self.begun.release()
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0.05)
            self.found.append(self.open)

    @tool
    def block(self) -> None:
        try:
            self.begun.release()  # the interrupt may come before this returns
            while True:
                time.sleep(0.001)
        finally:
            time.sleep(0.05)
            self.found.append(self.open)


def test_close_comes_after_the_clean_up_of_cancelled_calls() -> None:
    with Harness(Connected) as harness:
        harness.start("wait")
        harness.start("block")
        for _ in range(2):
            assert harness.adapter.begun.acquire(timeout=PATIENCE)
    assert harness.adapter.found == [True, True]


SOURCE = """
import asyncio, os
from snakepit import Adapter, tool

class Tools(Adapter):
    async def setup(self) -> None:
        self.loop = asyncio.get_running_loop()
        if "FAIL" in os.environ:
            raise LookupError("no server")

    async def close(self) -> None:
        await asyncio.sleep(0)
        print("closed", asyncio.get_running_loop() is self.loop)

    @tool
    async def same(self) -> bool:
        return asyncio.get_running_loop() is self.loop

    @tool
    async def wait(self) -> None:
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0.05)
            print("cleaned up")
"""


def test_worker_with_one_slot_has_one_loop_until_its_end(tmp_path: Path) -> None:
    with WorkerProcess(tmp_path, SOURCE) as worker:
        assert worker.call("same") is True
        worker.process.send_signal(signal.SIGTERM)
        assert worker.process.wait(PATIENCE) == 0
        assert "closed True" in worker.stderr()


def test_worker_reports_the_failure_of_an_async_setup(tmp_path: Path) -> None:
    with WorkerProcess(tmp_path, SOURCE, FAIL="1") as worker:
        with pytest.raises(Exception, match="LookupError: no server"):
            worker.describe()
        assert worker.process.wait(PATIENCE) == 1


def test_worker_closes_its_adapter_after_the_clean_up_of_cancelled_calls(tmp_path: Path) -> None:
    with WorkerProcess(tmp_path, SOURCE) as worker, worker.lane() as host:
        host.open("wait")
        host.wait_until_busy()
        worker.process.send_signal(signal.SIGTERM)
        assert worker.process.wait(PATIENCE) == 0
        assert worker.stderr().splitlines() == ["cleaned up", "closed True"]


@pytest.mark.skipif(sys.version_info >= (3, 14), reason="Python itself makes no such loop any more")
@pytest.mark.parametrize("slots", [1, 4])
def test_def_tool_gets_an_event_loop_with_any_number_of_slots(slots: int) -> None:
    class Legacy(Adapter):
        @tool
        def wait(self) -> str:
            return asyncio.get_event_loop().run_until_complete(asyncio.sleep(0, "done"))

    Legacy.slots = slots
    with Harness(Legacy) as tools:
        calls = [tools.start("wait") for _ in range(8)]
        assert [call.result() for call in calls] == ["done"] * 8
    with ThreadPoolExecutor() as other, pytest.raises(RuntimeError, match="no current event loop"):
        other.submit(asyncio.get_event_loop).result()
