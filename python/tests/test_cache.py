"""Results that a worker keeps by their arguments."""

import copy
import dataclasses
import gc
import itertools
import threading
import tracemalloc
import uuid
import weakref
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any

import numpy as np
import pydantic
import pytest

from snakepit import Context, _values, current, errors, tool
from snakepit._api.context import log_fields
from snakepit._tools import cache
from snakepit.testing import Harness
from worker_host import WorkerProcess


def counting(**options):
    runs = itertools.count(1)

    @tool(**options)
    def run(x: Any = None, y: int = 0) -> int:  # noqa: ARG001
        return next(runs)

    return Harness(run)


def test_same_arguments_run_once():
    with counting(cache=8) as tools:
        given = [{"x": 1, "y": 2}, {"y": 2, "x": 1}, {"x": 1}, {"x": 1, "y": 0}]
        assert [tools.call("run", **arguments) for arguments in given] == [1, 1, 2, 2]


def test_values_that_only_compare_equal_are_different_arguments():
    given = [1, 1.0, True, [1], (1,), np.array([1]), np.array([1.0])]
    with counting(cache=8) as tools:
        assert [tools.call("run", x=x) for x in given * 2] == [1, 2, 3, 4, 5, 6, 7] * 2


def test_result_that_was_used_longest_ago_makes_room():
    with counting(cache=2) as tools:
        assert [tools.call("run", x=x) for x in "abacab"] == [1, 2, 1, 3, 1, 4]


def test_result_expires(monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr(cache, "time", clock)
    with counting(cache=2, ttl="1m") as tools:
        assert tools.call("run") == 1
        clock.monotonic = lambda: 59
        assert tools.call("run") == 1
        clock.monotonic = lambda: 60
        assert tools.call("run") == 2


def test_time_to_live_may_be_given_in_weeks(monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr(cache, "time", clock)
    with counting(cache=2, ttl="2w") as tools:
        assert tools.call("run") == 1
        clock.monotonic = lambda: 14 * 86400 - 1
        assert tools.call("run") == 1
        clock.monotonic = lambda: 14 * 86400
        assert tools.call("run") == 2


def test_results_are_bounded_in_bytes(monkeypatch):
    monkeypatch.setattr(cache, "_MAX_BYTES", 1000)
    runs = []

    @tool(cache=100)
    async def zeros(size: int) -> bytes:
        runs.append(size)
        return bytes(size)

    with Harness(zeros) as tools:
        for size in (600, 600, 2000, 2000, 600, 601, 600):
            assert tools.call("zeros", size=size) == bytes(size)
    assert runs == [600, 2000, 2000, 601, 600]


def test_failure_is_not_kept():
    answers = iter([0, 2])

    @tool(cache=8)
    def divide() -> float:
        return 1 / next(answers)

    with Harness(divide) as tools:
        with pytest.raises(errors.ToolFailedError):
            tools.call("divide")
        assert [tools.call("divide"), tools.call("divide")] == [0.5, 0.5]


def test_tool_with_a_context_has_results_for_each_session():
    @tool(cache=8)
    def who(ctx: Context) -> str:
        return ctx.session.id

    with Harness(who, session="ann") as tools:
        assert tools.call("who") == "ann"
        tools.session = "bob"
        assert tools.call("who") == "bob"


class Login(pydantic.BaseModel):
    password: str = pydantic.Field(exclude=True)


def test_fields_that_a_result_would_leave_out_count():
    @tool(cache=8)
    def check(login: Login) -> bool:
        return login.password == "right"  # noqa: S105

    with Harness(check) as tools:
        assert [tools.call("check", login={"password": p}) for p in ("right", "guess")] == [1, 0]


def test_default_is_not_confused_with_what_only_equals_it():
    @tool(cache=8)
    def show(a: Any, b: Any = 0.0, *, c: Any, d: Any = 1) -> str:
        return repr((a, b, c, d))

    given = [{}, {"b": -0.0}, {"b": 0}, {"d": True}, {"b": 1}, {"d": 0.0}, {"a": 0.0}, {"c": 1}]
    with Harness(show) as tools:
        assert len({tools.call("show", **{"a": 2, "c": 2} | more) for more in given}) == len(given)


def test_order_of_further_arguments_counts():
    @tool(cache=8)
    def names(**given: int) -> list[str]:
        return list(given)

    with Harness(names) as tools:
        assert tools.call("names", a=1, b=2) == ["a", "b"]
        assert tools.call("names", b=2, a=1) == ["b", "a"]


@pytest.mark.parametrize("size", [3, 100_000])
def test_result_does_not_change_with_the_buffer_that_the_tool_reuses(size):
    buffer = np.zeros(size)

    @tool(cache=8)
    def fill(n: int) -> np.ndarray:
        buffer[:] = n
        return buffer

    with Harness(fill) as tools:
        assert [tools.call("fill", n=n)[0] for n in (1, 2, 1)] == [1, 2, 1]


def test_result_keeps_no_object_alive():
    made = []

    @tool(cache=8)
    def head() -> np.ndarray:
        whole = np.arange(1000)
        made.append(weakref.ref(whole))
        return whole[:2]

    with Harness(head) as tools:
        tools.call("head")
        gc.collect()
        assert made[0]() is None


def test_limit_holds_for_many_small_results(monkeypatch):
    monkeypatch.setattr(cache, "_MAX_BYTES", 1 << 20)
    kept = cache.Cache(1_000_000, 60)
    tracemalloc.start()
    try:
        for n in range(10_000):
            kept.keep(n.to_bytes(32), cache.Result(n.to_bytes(9), f"session-{n}" if n % 2 else ""))
        used, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert 1 << 19 < used < 1 << 20


def by_thread(_ctx):
    ctx = current()
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(lambda: ctx.session.id).result()


@pytest.mark.parametrize(
    "read",
    [
        lambda ctx: ctx.session.id,
        lambda ctx: vars(ctx)["session"].id,
        lambda ctx: copy.copy(ctx).session.id,
        lambda ctx: ctx.host.whose(),
        by_thread,
    ],
)
def test_session_that_is_read_in_any_way_counts(read):
    @tool(cache=8)
    def who() -> str:
        return read(current())

    with Harness(who) as tools:
        tools.host_tool("whose", lambda: tools.session)
        for tools.session in ("ann", "bob", "ann"):
            assert tools.call("who") == tools.session


def test_sessions_share_a_result_whose_run_has_only_logged():
    runs = itertools.count(1)

    @tool(cache=8)
    def run() -> int:
        current().logger.info("running")
        assert log_fields()["session"] == "ann"
        return next(runs)

    with Harness(run) as tools:
        for tools.session in ("ann", "bob"):
            assert tools.call("run") == 1


def test_only_the_keys_of_the_state_that_were_read_count():
    runs = itertools.count(1)

    @tool(cache=8)
    def run() -> list:
        return [current().session.state.get("user"), next(runs)]

    with Harness(run, session="s") as tools:
        assert tools.call("run") == [None, 1]
        tools.set_state({"turns": 1})
        assert tools.call("run") == [None, 1]
        tools.set_state({"user": "ann"})
        assert tools.call("run") == ["ann", 2]


def test_half_the_work_of_a_tool_that_was_stopped_is_not_kept():
    begun, go = threading.Event(), threading.Event()

    @tool(cache=8, cancel="cooperative")
    def work() -> str:
        begun.set()
        go.wait()
        return "half" if current().cancelled else "all"

    with Harness(work) as tools:
        first = tools.start("work")
        begun.wait()
        first.cancel()
        go.set()
        assert tools.call("work") == "all"


IN_A_WORKER = """
import itertools, os
from snakepit import current, tool

runs = itertools.count(1)

@tool(cache=8)
def tenant() -> list:
    return [current().metadata.get("tenant"), next(runs)]

@tool(cache=8)
def ticket() -> int:
    current().session
    return next(runs)

@tool(cache=8)
def forked() -> str:
    out, into = os.pipe()
    if not (child := os.fork()):
        os.write(into, current().session.id.encode())
        os._exit(0)
    os.waitpid(child, 0)
    return os.read(out, 9).decode()
"""


def test_worker_tells_metadata_and_sessions_apart(tmp_path):
    with WorkerProcess(tmp_path, IN_A_WORKER) as worker, worker.lane(1) as host:

        def call(tool, **fields):
            return _values.decode(host.end(host.open(tool, {}, **fields)).payload)

        traced = {"tenant": "a", "traceparent": f"00-{1:032}-{1:016}-01", "snakepit-spans": "1"}
        given = [{"tenant": "a"}, {"tenant": "b"}, traced]
        assert [call("tenant", metadata=m) for m in given] == [["a", 1], ["b", 2], ["a", 1]]
        # A session that is opened under the id of one that has ended has a new epoch.
        assert [call("ticket", session="s", epoch=e) for e in (1, 1, 2)] == [3, 3, 4]
        assert [call("forked", session=s, epoch=1) for s in ("ann", "bob")] == ["ann", "bob"]


class Order(pydantic.BaseModel):
    id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)


@dataclasses.dataclass
class PlainOrder:
    id: uuid.UUID = dataclasses.field(default_factory=uuid.uuid4)


@pytest.mark.parametrize("kind", [Order, PlainOrder])
def test_default_that_a_factory_makes_inside_an_argument_is_in_the_key(kind):
    runs = []

    @tool(cache=8)
    def place(orders: list[kind]) -> uuid.UUID:
        runs.append(orders[0].id)
        return orders[0].id

    with Harness(place) as tools:
        assert tools.call("place", orders=[{}]) != tools.call("place", orders=[{}])
        for _ in range(2):
            assert tools.call("place", orders=[{"id": runs[0]}]) == runs[0]
    assert len(runs) == 3


class Locked(pydantic.BaseModel):
    _lock: object = pydantic.PrivateAttr(default_factory=threading.Lock)


def test_call_that_cannot_be_cached_for_its_factory_is_reported_once(caplog):
    @tool(cache=8)
    def locked(item: Locked) -> None: ...

    with Harness(locked) as tools:
        tools.call("locked", item={})
        tools.call("locked", item={})
    assert caplog.text.count("isn't cached") == 1
