"""A call that fails frees its variables as plain Python does, without a garbage collection."""

import gc
import sqlite3
import time
import weakref
from contextlib import closing

import grpc
import pytest

from snakepit import errors, tool
from snakepit.testing import Harness
from worker_host import PATIENCE, WorkerProcess

SOURCE = """
import asyncio, gc, sqlite3, time, weakref
from collections.abc import Iterator
from snakepit import Adapter, Context, errors, resource, tool

gc.disable()
living = weakref.WeakSet()
kept = []
waited = []

class Held:
    def __init__(self):
        living.add(self)

class HeldText(Held, str): ...

def fail():
    held = Held()
    raise ValueError("no")

def caught():
    try:
        fail()
    except ValueError as e:
        return e

def act(how):
    held = Held()
    if how == "error":
        raise errors.ConflictError("no")
    if how == "exit":
        raise SystemExit(3)
    if how == "cause":
        raise KeyError("no") from caught()
    if how == "group":
        raise ExceptionGroup("no", [caught(), ExceptionGroup("inner", [caught()])])
    if how == "context":
        try:
            fail()
        except ValueError:
            raise KeyError("no") from None
    if how == "deadline":
        waited.append(True)
    while how == "deadline":
        time.sleep(0.001)
    fail()

async def act_later(how):
    held = Held()
    if how == "deadline":
        waited.append(True)
        await asyncio.sleep(600)
    await asyncio.sleep(0)
    act(how)

def catching():
    try:
        fail()
    except ValueError as e:
        yield e
    yield "goes on"

class Lease:
    pass

@resource(scope="session")
def lease() -> Iterator[Lease]:
    yield Lease()
    fail()

class Tools(Adapter):
    slots = SLOTS

    @tool
    def plain(self, how: str) -> None:
        act(how)

    @tool(cache=8)
    def cached(self, how: str) -> None:
        act(how)

    @tool
    async def later(self, how: str) -> None:
        await act_later(how)

    @tool
    def stream(self, how: str):
        held = Held()
        yield 1
        act(how)

    @tool
    async def stream_later(self, how: str):
        held = Held()
        yield 1
        await act_later(how)

    @tool(batch=2)
    def batch(self, how: list[str]) -> list[int]:
        act(how[0])

    @tool(batch=2)
    async def batch_later(self, how: list[str]) -> list[int]:
        await act_later(how[0])

    @tool(batch=2)
    def batch_stream(self, how: list[str]) -> Iterator[list[int]]:
        yield [1]
        act(how[0])

    @tool
    def thread(self, ctx: Context, how: str) -> None:
        held = Held()
        ctx.thread(act, how).join()

    @tool
    def result(self, encodable: bool):
        return [HeldText() if encodable else Held(), bytes(2 << 20)]

    @tool
    def host_tool(self, ctx: Context) -> None:
        held = Held()
        ctx.call("missing")

    @tool
    async def program(self, ctx: Context) -> None:
        held = Held()
        await ctx.arun(["false"], check=True)

    @tool
    def rent(self, lease: Lease) -> None: ...

    def on_session_save(self, ctx: Context) -> bytes:
        fail()

    @tool
    def read(self, path: str) -> None:
        cursor = sqlite3.connect(path).execute("select * from t")
        for row in cursor:
            raise ValueError(row)

    @tool
    def keep(self) -> None:
        steps = catching()
        kept[:] = steps, next(steps)
        raise kept[1]

    @tool
    def use_kept(self) -> list:
        steps, raised = kept
        kept.clear()
        last = raised.__traceback__
        while last.tb_next:
            last = last.tb_next
        found = [next(steps), list(last.tb_frame.f_locals)]
        raised.__traceback__ = None
        return found

    @tool
    def count(self) -> int:
        return len(living)

    @tool
    def has_waited(self) -> bool:
        return bool(waited)

    @tool
    def collect(self) -> None:
        waited.clear()
        gc.collect()
"""

WAYS = ["plain", "cached", "later", "stream", "stream_later", "thread"]
WAYS += ["batch", "batch_later", "batch_stream"]
FAILURES = ["raise", "error", "exit", "cause", "context", "group"]


@pytest.fixture(scope="module", params=[1, 2], ids=["one slot", "two slots"])
def worker(request, tmp_path_factory):
    source = SOURCE.replace("SLOTS", str(request.param))
    with WorkerProcess(tmp_path_factory.mktemp("failed"), source) as started:
        yield started


@pytest.fixture(scope="module")
def lane(worker):
    with worker.lane(max_payload=1 << 20) as opened:
        yield opened


@pytest.fixture(params=[True, False], ids=["fast path", "long way"])
def host(request, lane):
    lane.compact = request.param
    lane.call("collect")
    return lane


def assert_all_is_freed(host):
    """Waits, since another thread of the worker may be the last to let go."""
    end = time.monotonic() + PATIENCE
    while host.call("count"):
        assert time.monotonic() < end, "a variable of the failed call is still there"


@pytest.mark.parametrize("way", WAYS)
def test_exception_frees_the_variables(host, way):
    for how in FAILURES:
        assert host.error(way, how=how).reason in ("python_exception", "conflict")
        assert_all_is_freed(host)


@pytest.mark.parametrize("way", WAYS)
def test_deadline_frees_the_variables(host, way):
    timeout = 0.03
    while not host.call("has_waited"):  # a deadline that ends before the tool begins frees nothing
        assert timeout < PATIENCE, "the tool never began"
        end = host.end(host.open(way, {"how": "deadline"}, timeout_us=int(timeout * 1e6)))
        assert end.error.reason == "deadline"
        timeout *= 2
    assert_all_is_freed(host)


def test_result_that_cannot_be_sent_is_freed(host):
    assert host.error("result", encodable=True).reason == "payload_too_large"
    assert host.error("result", encodable=False).reason == "invalid_result"
    assert_all_is_freed(host)


def test_failed_program_frees_the_variables(host):
    assert "CalledProcessError" in host.error("program").message
    assert_all_is_freed(host)


def test_failed_host_tool_frees_the_variables(host):
    number = host.open("host_tool")
    while not (asked := host.receive()).HasField("call"):
        pass
    answer = type(asked)(call_id=asked.call_id)
    answer.end.error.reason = "tool_not_found"
    setattr(answer.end.error, "class", "not_found")
    host.send(answer)
    assert host.end(number).error.reason == "tool_not_found"
    assert_all_is_freed(host)


@pytest.mark.parametrize(("word", "arguments"), [("save", {}), ("close", {"moved": False})])
def test_failed_hook_frees_the_variables(host, word, arguments):
    hook = f"snakepit.session.{word}"
    session = f"{hook}-{host.compact}"
    assert not host.end(host.open("rent", session=session)).HasField("error")
    assert "ValueError" in host.end(host.open(hook, arguments, session=session)).error.message
    assert_all_is_freed(host)


def test_failed_call_over_grpc_frees_the_variables(worker, host):
    for how in "raise", "error":
        with pytest.raises(grpc.RpcError):
            worker.call("plain", how=how)
        assert_all_is_freed(host)


def test_cursor_is_closed_before_the_caller_has_the_error(host, tmp_path):
    path = str(tmp_path / "rows.db")
    with closing(sqlite3.connect(path, timeout=0, isolation_level=None)) as db:
        db.execute("create table t as select 1 union select 2 union select 3")
        assert host.error("read", path=path).exception.type == "ValueError"
        db.execute("delete from t")


def test_kept_exception_has_its_variables_and_its_generator_goes_on(host):
    host.error("keep")
    assert host.call("use_kept") == ["goes on", ["held"]]


def test_harness_frees_the_variables_with_the_error():
    made = []

    @tool
    def fail() -> None:
        held = {1}
        made.append(weakref.ref(held))
        raise ValueError

    gc.disable()
    try:
        with Harness(fail) as tools:
            with pytest.raises(errors.ToolFailedError) as caught:
                tools.call("fail")
            assert isinstance(caught.value.__cause__, ValueError)
            del caught
            end = time.monotonic() + PATIENCE
            while made[0]() is not None:
                assert time.monotonic() < end
                time.sleep(0.001)
    finally:
        gc.enable()
