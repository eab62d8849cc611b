"""A worker whose host dies, and the next host that finds it. Workers and hosts are processes."""

from __future__ import annotations

import os
import shlex
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from lost_host import LostHosts, StreamHost
from snakepit import _values
from snakepit._lane.attachment import Attachment
from snakepit._lane.lane import Lane
from snakepit._lane.limits import Limits
from snakepit.v1 import lane_pb2, worker_pb2
from test_worker import failure_of
from worker_host import PATIENCE, LaneHost, WorkerProcess, hello

TOOLS = """
import asyncio, gc, os, threading, time
from collections.abc import AsyncIterator, Iterator
from snakepit import Adapter, Cancelled, Context, Input, errors, tool

class Tools(Adapter):
    slots = int(os.environ.get("SLOTS", "1"))

    def setup(self) -> None:
        self.count = 0
        self.seen: dict[str, str] = {}

    @tool
    def echo(self, value: object = None) -> object:
        return value

    @tool
    def add(self, n: int = 1) -> int:
        self.count += n
        return self.count

    @tool
    def parent(self) -> int:
        return os.getppid()

    @tool
    def saw(self) -> dict[str, str]:
        return self.seen

    @tool(cancel="cooperative")
    def deaf(self, ctx: Context, gate: str) -> None:
        ctx.progress(0)
        open(gate).read()

    # What follows notes how it ended.

    def note(self, ctx: Context, how: str) -> None:
        self.seen[ctx.tool] = f"{how} {ctx.cancelled}"

    @tool
    def sleep(self, ctx: Context) -> None:
        try:
            while True:  # on a pool's thread a sleep isn't interrupted
                time.sleep(600 if self.slots == 1 else 0.005)
        except Cancelled as e:
            self.note(ctx, type(e).__name__)
            raise

    @tool
    async def sleep_later(self, ctx: Context) -> None:
        try:
            await asyncio.sleep(600)
        except asyncio.CancelledError as e:
            self.note(ctx, type(e).__name__)
            raise

    @tool(cancel="cooperative")
    def look(self, ctx: Context) -> None:
        while not ctx.cancelled:
            time.sleep(0.001)
        self.note(ctx, "looked")

    @tool
    def ask(self, ctx: Context) -> None:
        try:
            ctx.call("host_tool")
        except BaseException as e:
            self.note(ctx, type(e).__name__)
            raise

    @tool
    async def ask_later(self, ctx: Context) -> None:
        try:
            await ctx.acall("host_tool")
        except BaseException as e:
            self.note(ctx, type(e).__name__)
            raise

    @tool
    def ask_in_a_thread(self, ctx: Context) -> None:
        def ask() -> None:
            try:
                ctx.call("host_tool")
            except BaseException as e:
                self.note(ctx, type(e).__name__)
        thread = threading.Thread(target=ask)
        thread.start()
        thread.join()

    @tool
    def chunks(self, ctx: Context) -> Iterator[bytes]:
        try:
            while True:
                yield bytes(100_000)
        except BaseException as e:
            self.note(ctx, type(e).__name__)
            raise

    @tool
    async def chunks_later(self, ctx: Context) -> AsyncIterator[bytes]:
        while True:
            try:
                yield bytes(100_000)
            finally:
                self.note(ctx, "closed") if ctx.cancelled else None

    @tool
    def take(self, ctx: Context, numbers: Input[int]) -> None:
        try:
            ctx.progress(0)
            for _ in numbers:
                pass
        except BaseException as e:
            self.note(ctx, type(e).__name__)
            raise

    @tool
    def objects(self) -> int:
        gc.collect()
        return len(gc.get_objects())
"""

GUARDED = {"SNAKEPIT_WORKER_GUARDED": "1"}

Start = Callable[..., tuple[WorkerProcess, LostHosts]]


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    """Starts a guarded worker that ends with the test, and hosts for it."""
    with ExitStack() as stack:

        def begin(**options: Any) -> tuple[WorkerProcess, LostHosts]:
            worker = stack.enter_context(WorkerProcess(tmp_path, TOOLS, **(GUARDED | options)))
            assert worker.address, worker.stderr()
            return worker, stack.enter_context(LostHosts(worker.address))

        yield begin


def open_lane(worker: WorkerProcess, carrier: str, incarnation: int) -> LaneHost:
    attached = worker.attach(incarnation)
    if carrier == "grpc":
        return StreamHost(worker.stub, attached.lane_token)
    return LaneHost(attached.lane_address, attached.lane_token)


@pytest.mark.parametrize("carrier", ["local", "grpc"])
def test_worker_outlives_its_host_and_keeps_its_memory(start: Start, carrier: str) -> None:
    worker, hosts = start()
    assert hosts.attach(1, carrier=carrier, calls=[("add", {"n": 2})], until="answers") == [2]
    hosts.kill()
    assert hosts.attach(2, carrier=carrier, calls=[("add", {"n": 3})], until="answers") == [5]
    hosts.kill()
    assert worker.describe().adapter == "Tools"
    with open_lane(worker, carrier, 3) as host:
        assert host.call("add", n=4) == 9


@pytest.mark.slow
def test_only_a_guarded_worker_outlives_its_host(start: Start, tmp_path: Path) -> None:
    guarded, hosts = start()
    folder = tmp_path / "other"
    folder.mkdir()
    with WorkerProcess(folder, TOOLS) as other, LostHosts(other.address) as its_hosts:
        for each in (hosts, its_hosts):
            each.attach(calls=[("add", {})], until="answers")
        hosts.kill()
        its_hosts.kill()
        assert other.process.wait(PATIENCE) == 0
    assert guarded.process.poll() is None
    with guarded.lane(2) as host:
        assert host.call("add") == 2


def test_guarded_worker_dies_with_its_parent_whoever_is_connected(tmp_path: Path) -> None:
    launcher = shlex.join(("sh", "-c", '"$@"; :', "sh"))  # a parent that doesn't exec
    with WorkerProcess(tmp_path, TOOLS, by=launcher, **GUARDED) as worker, worker.lane() as host:
        pid = worker.describe().pid
        assert pid != worker.process.pid
        host.open("sleep")
        host.wait_until_busy()
        worker.process.kill()
        began = time.monotonic()
        assert host.has_ended()
        print(f"ended {time.monotonic() - began:.3f} s after its parent")  # noqa: T201
        assert time.monotonic() - began < 10


STOPPED: dict[str, tuple[str, dict[str, bool], str]] = {
    "sleep": ("busy", {}, "Cancelled True"),
    "sleep_later": ("busy", {}, "CancelledError True"),
    "look": ("busy", {}, "looked True"),
    "ask": ("frame", {}, "Cancelled True"),
    "ask_later": ("frame", {}, "CancelledError True"),
    "ask_in_a_thread": ("frame", {}, "Cancelled True"),
    "chunks": ("frame", {"stream": True}, "GeneratorExit True"),
    "chunks_later": ("frame", {"stream": True}, "closed True"),
    "take": ("frame", {"input": True}, "Cancelled True"),
}


@pytest.mark.parametrize("slots", ["1", "4"])
@pytest.mark.parametrize("carrier", ["local", "grpc"])
@pytest.mark.slow
def test_tools_are_stopped_when_their_host_dies(start: Start, carrier: str, slots: str) -> None:
    worker, hosts = start(SLOTS=slots)
    for number, (tool, (until, fields, ended)) in enumerate(STOPPED.items(), start=1):
        hosts.attach(2 * number, carrier=carrier, calls=[(tool, {})], until=until, fields=fields)
        hosts.kill()
        with open_lane(worker, carrier, 2 * number + 1) as host:
            wait_for(lambda: tool in host.call("saw"))  # noqa: B023  it's called here and now
            # acall raises Cancelled itself if the call is stopped before it has begun to wait.
            early = ["Cancelled True"] if tool == "ask_later" else []
            assert host.call("saw")[tool] in [ended, *early], tool


def test_calls_over_grpc_are_stopped_as_well(start: Start) -> None:
    worker, hosts = start()
    hosts.attach(1, rpc="sleep", until="busy")
    hosts.kill()
    with worker.lane(2) as host:
        assert host.call("saw") == {"sleep": "Cancelled True"}


def ends(host: LaneHost, *numbers: int) -> list[lane_pb2.End]:
    """Reads the ends of calls, in whichever order they come."""
    found: dict[int, lane_pb2.End] = {}
    while len(found) < len(numbers):
        frame = host.receive()
        if frame.HasField("end") and frame.call_id in numbers:
            found[frame.call_id] = frame.end
    return [found[n] for n in numbers]


@pytest.mark.parametrize("slots", [1, 3])
@pytest.mark.slow
def test_calls_of_the_next_host_wait_for_a_deaf_tool(
    start: Start, tmp_path: Path, slots: int
) -> None:
    gates = [tmp_path / f"gate{n}" for n in range(slots)]
    for gate in gates:
        os.mkfifo(gate)
    worker, hosts = start(SLOTS=str(slots))
    hosts.attach(1, calls=[("deaf", {"gate": str(g)}) for g in gates], until="reports")
    hosts.kill()
    with worker.lane(2) as host:
        numbers = [host.open("add") for _ in range(5 * slots)]
        late = host.open("add", timeout_us=1)
        cancelled = host.open("add")
        host.cancel(cancelled)
        refused = ends(host, late, cancelled)
        assert [e.error.reason for e in refused] == ["deadline", "cancelled"]
        assert host.ping() > 0
        assert worker.describe().slots == slots
        for gate in gates:
            gate.write_text("go")  # it returns once the tool has opened it
        counts = [_values.decode(e.payload) for e in ends(host, *numbers)]
        assert sorted(counts) == list(range(1, 5 * slots + 1))
        assert slots > 1 or counts == sorted(counts)


def test_host_may_die_again_while_its_calls_wait(start: Start, tmp_path: Path) -> None:
    gate = tmp_path / "gate"
    os.mkfifo(gate)
    worker, hosts = start()
    hosts.attach(1, calls=[("deaf", {"gate": str(gate)})], until="reports")
    hosts.kill()
    calls: list[tuple[str, dict[str, Any]]] = [("add", {})] * 1000
    hosts.attach(2, calls=calls, until="busy")
    hosts.kill()
    with worker.lane(3) as host:
        number = host.open("add")
        gate.write_text("go")
        assert _values.decode(host.end(number).payload) == 1  # those of the dead host never run


# Attach.


def test_same_host_may_attach_again(start: Start) -> None:
    worker, _ = start()
    with worker.lane(3) as first:
        assert first.call("add") == 1
        with worker.lane(3) as second:
            assert first.has_ended()
            assert second.call("add") == 2


def test_other_host_of_the_same_incarnation_is_fenced(start: Start) -> None:
    worker, _ = start()
    with worker.lane(3) as host:
        code, e = failure_of(lambda: worker.attach(3, host="other"))
        assert (code.name, e.reason) == ("FAILED_PRECONDITION", "fenced")
        assert "'test'" in e.message
        assert host.call("add") == 1


@pytest.mark.parametrize("carrier", ["local", "grpc"])
@pytest.mark.slow
def test_host_that_was_replaced_cannot_come_back(start: Start, carrier: str) -> None:
    worker, _ = start()
    before = worker.attach(1)
    with open_lane(worker, carrier, 2) as host:
        with pytest.raises((EOFError, ConnectionError)):
            LaneHost(before.lane_address, before.lane_token)
        with pytest.raises(EOFError):
            StreamHost(worker.stub, before.lane_token)
        code, e = failure_of(lambda: worker.attach(1))
        assert (code.name, e.reason) == ("FAILED_PRECONDITION", "fenced")
        assert host.call("add") == 1


def test_next_host_is_served_after_a_drain(start: Start) -> None:
    worker, _ = start()
    with worker.lane(1) as host:
        worker.stub.Drain(worker_pb2.DrainRequest(), timeout=PATIENCE)
        assert host.error("add").reason == "draining"
    with worker.lane(1) as host:
        assert host.error("add").reason == "draining"
    with worker.lane(2) as host:
        assert host.call("add") == 1


@pytest.mark.slow
def test_lane_that_opens_while_the_one_before_ends_is_served(start: Start) -> None:
    worker, _ = start(SLOTS="2")
    before: LaneHost = worker.lane(1)
    for incarnation in range(2, 300):
        number = before.open("sleep")
        ending = threading.Thread(target=before.socket.close)
        attached = worker.attach(incarnation)
        ending.start()
        with_calls = LaneHost(attached.lane_address, attached.lane_token)
        ending.join()
        assert number
        assert with_calls.call("add", n=1) == incarnation - 1
        before = with_calls
    before.socket.close()


class _Carrier:
    """Takes frames and keeps none."""

    def __init__(self) -> None:
        self.closed = False

    def write(self, frames: list[lane_pb2.Frame]) -> bool:  # noqa: ARG002
        return True

    def close(self) -> None:
        self.closed = True


class _Server:
    """Runs nothing; notes what it was asked."""

    def __init__(self, during: Callable[[], None] = lambda: None) -> None:
        self.opened: list[str] = []
        self.stopped: list[Any] = []
        self._during = during

    def open(self, request: Any, link: Any) -> Any:  # noqa: ARG002
        self._during()
        self.opened.append(request.tool)
        return SimpleNamespace(tool=request.tool, outlives_lane=lambda: False)

    def stop(self, call: Any, reason: str) -> None:  # noqa: ARG002
        self.stopped.append(call.tool)

    def busy_for(self, now: float) -> float:  # noqa: ARG002
        return 0.0


def lane_to(server: _Server) -> Lane:
    return Lane(_Carrier(), server, Limits(), Limits())


def attach_request(incarnation: int) -> worker_pb2.AttachRequest:
    return worker_pb2.AttachRequest(host="a", incarnation=incarnation)


def test_frames_that_were_read_before_the_end_open_nothing_after_it() -> None:
    server = _Server()
    lane = lane_to(server)
    lane.close()
    lane.receive(lane_pb2.Frame(call_id=1, call=lane_pb2.Call(tool="late")))
    assert server.opened == []


def test_call_that_opens_while_its_lane_ends_is_stopped() -> None:
    server = _Server(during=lambda: lane.close())  # noqa: PLW0108  there is no lane yet
    lane = lane_to(server)
    lane.receive(lane_pb2.Frame(call_id=1, call=lane_pb2.Call(tool="torn")))
    assert (server.opened, server.stopped) == (["torn"], ["torn"])


def test_host_that_is_replaced_while_it_is_greeted_gets_no_lane() -> None:
    host, first, second = Attachment(), lane_to(_Server()), lane_to(_Server())
    assert not host.attach(attach_request(1))
    greeting = hello(host.token)
    assert host.replace_lane(first, greeting)
    assert host.attach(attach_request(2))
    assert first.closed
    assert not host.replace_lane(second, greeting)
    assert host.lane is None
    assert host.replace_lane(second, hello(host.token))
    assert host.lane is second


# Over and over.


@pytest.mark.slow
def test_nothing_is_left_of_two_hundred_hosts(start: Start) -> None:
    worker, hosts = start(SLOTS="2")
    pid = worker.process.pid
    ready: list[float] = []
    sizes: list[int] = []

    def lose_one(number: int) -> int:
        carrier = "grpc" if number % 4 == 0 else "local"
        calls: list[tuple[str, dict[str, Any]]] = [("sleep", {}), ("ask_later", {})]
        hosts.attach(2 * number, carrier=carrier, calls=calls, until="busy", rpc="add")
        killed = hosts.kill()
        with worker.lane(2 * number + 1) as host:
            ready.append(time.monotonic() - killed)
            sizes.append(resident(pid))
            count: int = host.call("objects")
            return count

    for number in range(50):
        lose_one(number)
    before = descriptors(pid), threads(pid), lose_one(50)
    ready.clear()
    sizes.clear()
    for number in range(51, 250):
        lose_one(number)
    after = descriptors(pid), threads(pid), lose_one(250)
    grown = statistics.median(sizes[-50:]) - statistics.median(sizes[:50])
    print(  # noqa: T201
        f"a new lane after {1e3 * statistics.median(ready):.1f} ms in the median, "
        f"{1e3 * max(ready):.1f} ms at the most; before {before}, after {after}, {grown:+.0f} KiB"
    )
    assert after[0] <= before[0] + 3  # gRPC may not have closed the last ones yet
    assert after[1] <= before[1] + 1
    assert after[2] <= before[2] + 100
    assert grown < 4096  # the allocator's noise is 2 MiB up and down


def wait_for(fact: Callable[[], bool]) -> None:
    end = time.monotonic() + PATIENCE
    while not fact():
        assert time.monotonic() < end


def descriptors(pid: int) -> int:
    return len(os.listdir(f"/proc/{pid}/fd"))  # noqa: PTH208


def threads(pid: int) -> int:
    return len(os.listdir(f"/proc/{pid}/task"))  # noqa: PTH208


def resident(pid: int) -> int:
    """Gives the memory of a process in KiB."""
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.partition("VmRSS:")[2].split()[0])


# In a namespace of its own.

INIT = """
import subprocess, sys
child = subprocess.Popen(sys.argv[1:])
sys.exit(child.wait())
"""


def has_namespaces() -> bool:
    with suppress(OSError):
        probe = ["unshare", "--pid", "--fork", "--kill-child", "true"]
        return subprocess.run(probe, check=False, capture_output=True).returncode == 0  # noqa: S603
    return False


@pytest.mark.skipif(not has_namespaces(), reason="may make no PID namespaces")
@pytest.mark.slow
def test_parent_may_be_the_init_of_a_namespace(tmp_path: Path) -> None:
    unshare = ("unshare", "--pid", "--fork", "--kill-child")
    init = shlex.join((*unshare, sys.executable, "-c", INIT))
    with (
        WorkerProcess(tmp_path, TOOLS, by=init, **GUARDED) as worker,
        LostHosts(worker.address) as hosts,
    ):
        assert hosts.attach(1, calls=[("parent", {}), ("add", {})], until="answers") == [1, 1]
        hosts.kill()
        with worker.lane(2) as host:
            assert host.call("add") == 2
            worker.process.kill()
            assert host.has_ended()
