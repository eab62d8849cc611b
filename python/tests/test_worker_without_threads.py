"""A worker whose tools have taken all threads that its limits allow."""

import signal

import pytest

from snakepit import _values
from worker_host import PATIENCE, WorkerProcess

SOURCE = """
import threading, time
from pathlib import Path
from snakepit import Adapter, subprocess, tool

class Tools(Adapter):
    slots = SLOTS

    def close(self):
        Path(__file__).with_name("closed").touch()

    @tool
    def take_all(self) -> None:
        threading.stack_size(1 << 47)

    @tool
    async def take_all_in_loop(self) -> None:
        threading.stack_size(1 << 47)

    @tool
    async def give_back(self) -> None:
        threading.stack_size(0)

    @tool
    def slow(self, n: int, seconds: float = 0.05) -> int:
        time.sleep(seconds)
        return n

    @tool
    async def in_loop(self, n: int) -> int:
        return n

    @tool
    def large(self, n: int) -> str:
        return "x" * n

    @tool(batch=4, wait="50ms")
    def batched(self, n: list[int]) -> list[int]:
        return n

    @tool
    def leave_child(self, n: int) -> int:
        subprocess.Popen(["sleep", "600"])
        return n

    @tool
    def start_thread(self) -> None:
        threading.Thread().start()
"""


def start(folder, slots, **env):
    return WorkerProcess(folder, SOURCE.replace("SLOTS", str(slots)), **env)


def three_calls(lane, tool):
    """Gives the result of each, or the reason of its error."""
    numbers, ends = [lane.open(tool, {"n": n}) for n in range(3)], {}
    while len(ends) < len(numbers):
        frame = lane.receive()
        if frame.HasField("end"):
            ends[frame.call_id] = frame.end
    return [ends[n].error.reason or _values.decode(ends[n].payload) for n in numbers]


@pytest.mark.parametrize("slots", [1, 4])
def test_calls_go_on_with_the_threads_that_there_are(tmp_path, slots):
    with start(tmp_path, slots) as worker, worker.lane() as lane:
        lane.call("take_all")
        for tool in 2 * ["slow", "batched", "leave_child"]:
            assert three_calls(lane, tool) == [0, 1, 2]
        assert lane.call("large", n=3 << 20) == "x" * (3 << 20)
        assert "limit_processes" in lane.error("start_thread").hint


@pytest.mark.parametrize(("taker", "tool"), [("take_all", "in_loop"), ("take_all_in_loop", "slow")])
def test_call_without_any_thread_is_refused(tmp_path, taker, tool):
    with start(tmp_path, 2) as worker, worker.lane() as lane:
        lane.call(taker)
        assert three_calls(lane, tool) == 3 * ["worker_busy"]
        error = lane.error(tool, n=1)
        assert ("limit_processes" in error.hint, error.may_have_run) == (True, False)
        assert lane.call(taker) is None


def test_call_that_waits_for_a_thread_ends_at_its_cancel_or_gets_a_later_thread(tmp_path):
    with start(tmp_path, 4) as worker, worker.lane() as lane:
        lane.call("give_back")
        lane.call("take_all")
        lane.open("slow", {"n": 0, "seconds": 600})
        lane.wait_until_busy()
        cancelled = lane.open("slow", {"n": 1, "seconds": 600})
        lane.ping()
        lane.cancel(cancelled)
        assert lane.end(cancelled).error.reason == "cancelled"
        waiting = lane.open("slow", {"n": 2})
        lane.ping()
        lane.open("give_back", {})
        assert _values.decode(lane.end(waiting).payload) == 2


def test_close_runs_at_the_end(tmp_path):
    with start(tmp_path, 1, SNAKEPIT_WORKER_GUARDED="1") as worker, worker.lane() as lane:
        lane.call("take_all")
        worker.process.send_signal(signal.SIGTERM)
        assert worker.process.wait(PATIENCE) == 0
        assert (tmp_path / "closed").exists()
