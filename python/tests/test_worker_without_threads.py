"""A worker whose tools have taken all threads that its limits allow."""

import pytest

from snakepit import _values
from worker_host import WorkerProcess

SOURCE = """
import threading, time
from snakepit import Adapter, Context, subprocess, tool

class Tools(Adapter):
    slots = SLOTS

    @tool
    def take_all(self) -> None:
        threading.stack_size(1 << 47)

    @tool
    async def take_all_in_loop(self) -> None:
        threading.stack_size(1 << 47)

    @tool
    def slow(self, n: int) -> int:
        time.sleep(0.05)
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
    def leave_child(self, ctx: Context, n: int) -> int:
        subprocess.Popen(["sleep", "600"])
        return n
"""


def results(lane, numbers):
    ends = {}
    while len(ends) < len(numbers):
        frame = lane.receive()
        if frame.HasField("end"):
            ends[frame.call_id] = frame.end
    return [ends[n].error.message or _values.decode(ends[n].payload) for n in numbers]


@pytest.mark.parametrize("slots", [1, 4])
@pytest.mark.parametrize("taker", ["take_all", "take_all_in_loop"])
@pytest.mark.parametrize("tool", ["slow", "in_loop", "batched", "leave_child"])
def test_calls_go_on(tmp_path, slots, taker, tool):
    source = SOURCE.replace("SLOTS", str(slots))
    with WorkerProcess(tmp_path, source) as worker, worker.lane() as lane:
        assert results(lane, [lane.open(taker, {})]) == [None]
        for _ in range(2):
            assert results(lane, [lane.open(tool, {"n": n}) for n in range(3)]) == [0, 1, 2]


def test_result_that_fills_the_socket_arrives(tmp_path):
    with WorkerProcess(tmp_path, SOURCE.replace("SLOTS", "1")) as worker, worker.lane() as lane:
        lane.call("take_all")
        for _ in range(2):
            assert lane.call("large", n=3 << 20) == "x" * (3 << 20)
