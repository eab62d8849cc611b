"""A tool on the fast path reads and writes its session's state as it does on the long way."""

import itertools
from collections.abc import Iterator

import pytest

from snakepit import _values
from snakepit._sessions.state import GET, SET
from snakepit.v1 import error_pb2, lane_pb2
from worker_host import LaneHost, WorkerProcess

TOOLS = """
import time
from snakepit import Context, errors, tool

kept = []

@tool
def count(ctx: Context) -> int:
    n = ctx.session.state.get("n", 0) + 1
    ctx.session.state["n"] = n
    return n

@tool
async def read(ctx: Context) -> int:
    return await ctx.session.state.aget("n")

@tool
def append(ctx: Context) -> None:
    ctx.session.state["cart"].append("tea")

@tool
async def append_async(ctx: Context) -> None:
    (await ctx.session.state.aget("cart")).append("tea")

@tool
def write_first(ctx: Context) -> int:
    ctx.session.state["other"] = 0
    return ctx.session.state["n"]

@tool
def read_late(ctx: Context) -> int:
    time.sleep(0.06)
    return ctx.session.state["n"]

@tool
def keep(ctx: Context) -> None:
    kept.append(ctx.session.state)

@tool
def read_kept() -> int:
    return kept[-1]["n"]

@tool
def compare(ctx: Context) -> list:
    try:
        ctx.session.state.set("n", 0, expected=1)
    except errors.ConflictError as e:
        return [e.key, e.version, ctx.session.state["n"]]
"""
CARRIED, AT_HOST = 10, 20
TRIES = 200  # On a busy machine any one call may be slow enough to be promoted.
_incarnations = itertools.count(1)


@pytest.fixture(scope="module")
def worker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WorkerProcess]:
    with WorkerProcess(tmp_path_factory.mktemp("w"), TOOLS) as started:
        yield started


@pytest.fixture
def host(worker: WorkerProcess) -> Iterator[LaneHost]:
    with worker.lane(next(_incarnations)) as lane:
        yield lane


def state_with(n: int) -> bytes:
    return _values.encode({"n": [_values.encode(n), n], "cart": [_values.encode([]), n]})


def open_with_state(host: LaneHost, tool: str, timeout_us: int = 0) -> int:
    number = host._next
    host._next += 2
    fields = [tool, b"\x80", timeout_us, "c", False, False, "s", 1, False, {}, None]
    fields += [0, False, 0, 0, "", state_with(CARRIED)]
    host.send_compact(_values.encode([number, 65, [fields]]))
    return number


def run(host: LaneHost, tool: str, refusal: str = "") -> tuple[lane_pb2.End, list[str]]:
    """Answers the call's host tools; gives its end and their names."""
    number, asked = open_with_state(host, tool), []
    while not (frame := host.receive()).HasField("end"):
        call = frame.call
        assert (call.parent, call.session, call.id) == (number, "s", "c")
        asked.append(call.tool)
        end = lane_pb2.End(payload=state_with(AT_HOST) if call.tool == GET else b"\x07")
        if refusal and call.tool == SET:
            end = lane_pb2.End(error=error_pb2.Error(reason=refusal))
        host.send(lane_pb2.Frame(call_id=frame.call_id, end=end))
    return frame.end, asked


def await_write(host: LaneHost) -> int:
    while (frame := host.receive()).call.tool != SET:
        host.send(lane_pb2.Frame(call_id=frame.call_id, end=lane_pb2.End(payload=b"\x80")))
    return frame.call_id


def test_counter_takes_one_host_tool_and_no_promotion(host: LaneHost) -> None:
    wanted = (lane_pb2.End(payload=_values.encode(CARRIED + 1)), [SET])
    assert any(run(host, "count") == wanted and host.was_compact for _ in range(TRIES))


def test_async_tool_reads_the_carried_state(host: LaneHost) -> None:
    wanted = (lane_pb2.End(payload=_values.encode(CARRIED)), [])
    assert any(run(host, "read") == wanted for _ in range(TRIES))


@pytest.mark.parametrize("tool", ["append", "append_async"])
def test_change_in_place_is_written_before_the_result(host: LaneHost, tool: str) -> None:
    end, asked = run(host, tool)
    assert (end.HasField("error"), asked[-1]) == (False, SET)
    assert run(host, tool, "conflict")[0].error.reason == "conflict"


@pytest.mark.parametrize("tool", ["write_first", "read_late"])
def test_state_that_may_have_changed_is_asked_for(host: LaneHost, tool: str) -> None:
    assert _values.decode(run(host, tool)[0].payload) == AT_HOST


def test_carried_state_ends_with_its_call(host: LaneHost) -> None:
    run(host, "keep")
    assert "the call has ended" in host.error("read_kept").message


def test_refusals_reach_the_tool(host: LaneHost) -> None:
    assert _values.decode(run(host, "compare", "conflict")[0].payload) == ["n", AT_HOST, AT_HOST]
    assert run(host, "count", "fenced")[0].error.reason == "fenced"


def test_cancel_ends_the_wait_for_a_write_and_the_write(host: LaneHost) -> None:
    number = open_with_state(host, "count")
    write = await_write(host)
    host.cancel(number)
    frame = host.receive()
    assert (frame.call_id, frame.WhichOneof("kind")) == (write, "cancel")
    assert host.end(number).error.reason == "cancelled"


def test_deadline_ends_the_wait_for_a_write(host: LaneHost) -> None:
    number = open_with_state(host, "count", timeout_us=200_000)
    assert host.end(number).error.reason == "deadline"


def test_slow_write_is_answered_after_the_promotion(host: LaneHost) -> None:
    number = open_with_state(host, "count")
    write = await_write(host)
    host.wait_until_busy()
    host.send(lane_pb2.Frame(call_id=write, end=lane_pb2.End(payload=b"\x07")))
    assert not host.end(number).HasField("error")
