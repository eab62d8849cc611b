"""The fast path on the event loop and on a pool's thread, in real workers."""

import itertools
from collections.abc import Iterator

import pytest

from snakepit import _values
from snakepit._calls.quicktools import QuickTools
from snakepit.v1 import lane_pb2
from worker_host import LaneHost, WorkerProcess

TOOLS = """
import asyncio, contextvars, os, threading, time
from snakepit import Adapter, Context, current, tool

variable = contextvars.ContextVar("variable", default=0)

class Tools(Adapter):
    slots = int(os.environ["SLOTS"])

    async def setup(self) -> None:
        self.loop, self.thread = asyncio.get_running_loop(), threading.get_ident()
        self.tasks, self.order, self.active, self.most = set(), [], 0, 0
        self.barrier, self.event = threading.Barrier(2), asyncio.Event()

    @tool
    async def look(self, ctx: Context, yields: bool = False) -> list:
        before, task = variable.get(), asyncio.current_task()
        variable.set(1)
        is_new = task not in self.tasks
        self.tasks.add(task)
        self.active += 1
        self.most = max(self.most, self.active)
        if yields:
            await asyncio.sleep(0)
        self.active -= 1
        is_home = (asyncio.get_running_loop(), threading.get_ident()) == (self.loop, self.thread)
        return [before, is_new, is_home, current() is ctx, self.most <= self.slots]

    @tool
    async def note_later(self, n: int) -> list[int]:
        self.order.append(n)
        return self.order

    @tool
    def note(self, n: int) -> list[int]:
        self.order.append(asyncio.run(asyncio.sleep(0, n)))
        return self.order

    @tool
    def use_loop(self) -> int:
        return asyncio.run_coroutine_threadsafe(asyncio.sleep(0, 7), self.loop).result()

    @tool
    async def give(self, ctx: Context, what: str):
        async def numbers():
            yield 1

        if what == "exit":
            raise SystemExit(3)
        if what == "cancel":
            asyncio.current_task().cancel()
            await asyncio.sleep(0)
        if what == "timeout":
            async with asyncio.timeout(0):
                await asyncio.Event().wait()
        if what == "group":
            async with asyncio.TaskGroup() as group:
                return group.create_task(asyncio.sleep(0)).done()
        if what == "tempdir":
            return ctx.tempdir.is_dir()
        return {"chunks": numbers(), "large": bytes(300_000)}[what]

    @tool
    async def wait(self) -> None:
        await self.event.wait()

    @tool
    async def release(self) -> None:
        self.event.set()
        self.event = asyncio.Event()

    @tool
    async def cancel_others(self) -> None:
        for task in asyncio.all_tasks() - {asyncio.current_task()}:
            task.cancel()

    @tool
    async def block_loop(self, ctx: Context) -> None:
        while not ctx.cancelled:
            time.sleep(0.001)
        ctx.check()

    @tool
    def quick(self, then: str = "") -> bool:
        if then == "meet":
            self.barrier.wait()
        while then == "spin":
            time.sleep(0.001)
        return threading.current_thread() is threading.main_thread()
"""
_incarnations = itertools.count(1)


@pytest.fixture(scope="module", params=[1, 4])
def slots(request: pytest.FixtureRequest) -> int:
    return request.param


@pytest.fixture(scope="module")
def worker(tmp_path_factory: pytest.TempPathFactory, slots: int) -> Iterator[WorkerProcess]:
    with WorkerProcess(tmp_path_factory.mktemp("w"), TOOLS, SLOTS=str(slots)) as started:
        yield started


@pytest.fixture
def host(worker: WorkerProcess) -> Iterator[LaneHost]:
    with worker.lane(next(_incarnations)) as lane:
        yield lane


def call(tool: str, timeout_us: int = 0, **arguments: object) -> lane_pb2.Call:
    return lane_pb2.Call(tool=tool, payload=_values.encode(arguments), timeout_us=timeout_us)


def ends(host: LaneHost, numbers: range) -> list[lane_pb2.End]:
    """Gives the calls' ends, in whichever order they come."""
    found: dict[int, lane_pb2.End] = {}
    while len(found) < len(numbers):
        frame = host.receive()
        if frame.call_id in numbers:
            found[frame.call_id] = frame.end
    return [found[number] for number in numbers]


def results(host: LaneHost, *calls: lane_pb2.Call) -> list[object]:
    return [_values.decode(end.payload) for end in ends(host, host.open_together(*calls))]


def reach_fast_path(host: LaneHost, tool: str) -> None:
    # On a busy machine any one call may be slow enough to be promoted.
    assert any(host.call(tool) is not None and host.was_compact for _ in range(20_000))


def test_async_calls_take_the_fast_path_again_after_an_error(host: LaneHost) -> None:
    host.error("give", what="exit")
    reach_fast_path(host, "look")


def test_each_async_call_has_a_slot_a_task_and_variables_on_the_loop_of_setup(
    host: LaneHost,
) -> None:
    calls = [call("look", yields=n % 50 > 40) for n in range(200)]
    assert results(host, *calls) == [[0, True, True, True, True]] * 200


@pytest.mark.parametrize(
    "what", ["exit", "cancel", "timeout", "group", "tempdir", "chunks", "large", "a KeyError", 1]
)
def test_results_and_failures_are_those_of_the_long_way(host: LaneHost, what: object) -> None:
    found = []
    for host.compact in (False, True):
        found.append(host.end(host.open("give", {"what": what}, id="c-1")))
    assert found[0] == found[1]


def test_one_slot_keeps_the_order_of_def_and_async_calls(host: LaneHost, slots: int) -> None:
    calls = [call("note" if n % 3 else "note_later", n=n) for n in range(30)]
    results(host, *calls)
    order = host.call("note_later", n=30)
    assert (order if slots == 1 else sorted(order)) == list(range(31))


def test_the_loop_runs_while_a_def_tool_does(host: LaneHost) -> None:
    assert results(host, call("look"), call("use_loop"), call("look"))[1] == 7


@pytest.mark.parametrize("timeout_us", [0, 49_000], ids=["fast path", "long way"])
def test_a_tool_that_cancels_all_tasks_ends_no_call_that_has_not_begun(
    host: LaneHost, timeout_us: int
) -> None:
    calls = [call("look", timeout_us), *[call("cancel_others"), *[call("look")] * 9] * 4]
    assert not any(end.HasField("error") for end in ends(host, host.open_together(*calls))[1:])


@pytest.mark.parametrize("tool", ["wait", "block_loop"])
def test_an_async_call_answers_pings_and_is_cancelled(host: LaneHost, tool: str) -> None:
    reach_fast_path(host, "look")
    number = host.open(tool)
    host.wait_until_busy()
    host.cancel(number)
    assert host.end(number).error.reason == "cancelled"


def test_a_call_behind_one_of_the_dispatcher_meets_its_deadline(host: LaneHost, slots: int) -> None:
    host.open_together(*[call("wait")] * slots)
    host.wait_until_busy()
    error = host.end(host.open("look", timeout_us=100_000)).error
    assert (error.reason, error.may_have_run) == ("deadline", False)


def test_a_call_behind_one_of_the_dispatcher_gets_its_slot(host: LaneHost, slots: int) -> None:
    first, *_ = host.open_together(*[call("block_loop")] * slots)
    host.wait_until_busy()
    behind = host.open("look")
    for number in range(first, behind, 2):
        host.cancel(number)
    assert not host.end(behind).HasField("error")


@pytest.mark.parametrize("slots", [4], indirect=True)
class TestSeveralSlots:
    def test_an_async_call_that_waits_leaves_the_other_slots_free(self, host: LaneHost) -> None:
        assert results(host, call("wait"), call("wait"), call("release")) == [None] * 3

    def test_a_def_call_runs_beside_an_async_one_that_waits(self, host: LaneHost) -> None:
        reach_fast_path(host, "quick")
        assert results(host, call("wait"), call("quick"), call("release")) == [None, False, None]
        reach_fast_path(host, "look")

    def test_a_deadline_holds_while_other_calls_keep_coming(self, host: LaneHost) -> None:
        late = host.open("wait", timeout_us=100_000)
        while True:
            host.open("look")
            frame = host.receive()
            if frame.call_id == late:
                break
        assert frame.end.error.reason == "deadline"

    def test_a_quick_tool_that_blocks_leaves_the_other_slots_free(self, host: LaneHost) -> None:
        reach_fast_path(host, "quick")
        assert results(host, *[call("quick", then="meet")] * 2) == [False, False]

    def test_a_quick_tool_that_runs_on_is_interrupted(self, host: LaneHost) -> None:
        reach_fast_path(host, "quick")
        number = host.open("quick", {"then": "spin"}, timeout_us=100_000)
        assert host.end(number).error.reason == "deadline"


def test_a_tool_is_quick_while_it_saves_more_than_it_costs() -> None:
    quick = QuickTools({"t"})
    assert not quick.is_quick("t")
    for _ in range(1000):
        quick.note("t", 0.00001)
        quick.note("unlisted", 0.00001)
    quick.note("t", 60)
    assert (quick.is_quick("t"), quick.is_quick("unlisted")) == (True, False)
    for _ in range(30):
        quick.note("t", 0.001)
    assert not quick.is_quick("t")


def test_waits_of_several_threads_make_no_slow_tool_quick() -> None:
    quick = QuickTools({"t"})
    quick.note("t", 0.15, host_time=0.4)
    assert not quick.is_quick("t")


BESIDE_A_BATCH = """
import threading
from snakepit import Adapter, tool

class Tools(Adapter):
    slots = 4
    released = threading.Event()

    @tool(batch=8, wait=0.02)
    def gathered(self, x: list[int]) -> list[bool]:
        return [self.released.wait(20)] * len(x)

    @tool
    def release(self) -> None:
        self.released.set()
"""


def test_plain_call_takes_a_free_slot_while_a_batch_gathers(tmp_path):
    with WorkerProcess(tmp_path, BESIDE_A_BATCH) as worker, worker.lane() as host:
        first = host.open("gathered", {"x": 1})
        host.open("gathered", {"x": 2})
        host.open("release")
        answers = ends(host, range(first, first + 6, 2))
        assert [_values.decode(end.payload) for end in answers] == [True, True, None]
