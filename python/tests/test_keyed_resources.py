"""Resources with an object for each key."""

import gc
import json
import sys
import textwrap
import time
from types import ModuleType

import pytest

from snakepit import DefinitionError, errors
from snakepit._adapter import collect
from snakepit.testing import Harness

HEAD = """
import asyncio, threading, time, weakref
from collections.abc import Iterator
from snakepit import Adapter, Context, current, resource, tool

log, alive = [], weakref.WeakSet()
may_load, may_end = threading.Event(), threading.Event()
class Store: ...
class Db(str): ...
class Model:
    def __init__(self, name):
        self.name = name
        alive.add(self)
"""

# LOADER and TOOL become "def" or "async def".
SCORING = """
@resource
def store() -> Iterator[Store]:
    yield Store()
    log.append("end store")

@resource(key="tenant", keep=2)
LOADER model(tenant: str, store: Store) -> Iterator[Model]:
    log.append(f"load {tenant}")
    while tenant.startswith("slow") and not may_load.is_set():
        LOAD_PAUSE(0.001)
    if tenant.endswith("missing"):
        raise FileNotFoundError(tenant)
    yield Model(tenant)
    log.append(f"end {tenant}")

class Scoring(Adapter):
    slots = 4

    @tool
    TOOL score(self, model: Model, tenant: str = "ann") -> str:
        return model.name

    @tool
    TOOL hold(self, tenant: str, model: Model) -> str:
        log.append(f"hold {tenant}")
        while not may_end.is_set():
            TOOL_PAUSE(0.001)
        return model.name
"""
PAUSES = {"def": "time.sleep", "async def": "await asyncio.sleep"}


@pytest.fixture
def load(monkeypatch):
    def module_of(text):
        module = ModuleType("scoring")
        monkeypatch.setitem(sys.modules, "scoring", module)
        exec(HEAD + textwrap.dedent(text), vars(module))  # noqa: S102
        return module

    return module_of


@pytest.fixture(params=[(a, b) for a in PAUSES for b in PAUSES], ids="/".join)
def scoring(request, load):
    loader, tool = request.param
    text = SCORING.replace("LOAD_PAUSE", PAUSES[loader]).replace("TOOL_PAUSE", PAUSES[tool])
    return load(text.replace("LOADER", loader).replace("TOOL", tool))


def until(is_so):
    end = time.monotonic() + 10
    while not is_so():
        assert time.monotonic() < end
        time.sleep(0.001)


def test_worker_keeps_the_objects_that_were_used_last(scoring):
    with Harness(scoring.Scoring) as tools:
        assert tools.call("score") == "ann"
        for tenant in ["bob", "ann", "cay", "ann"]:
            assert tools.call("score", tenant=tenant) == tenant
        assert scoring.log == ["load ann", "load bob", "end bob", "load cay"]
    assert scoring.log[4:] == ["end ann", "end cay", "end store"]


def test_calls_wait_for_one_load_and_other_keys_do_not(scoring):
    with Harness(scoring.Scoring) as tools:
        waiting = [tools.start("score", tenant="slow") for _ in range(3)]
        until(lambda: scoring.log)
        assert tools.call("score", tenant="ann") == "ann"
        scoring.may_load.set()
        assert [call.result() for call in waiting] == ["slow"] * 3
        assert scoring.log == ["load slow", "load ann"]


def test_failed_load_fails_only_its_calls_and_is_tried_again(scoring):
    with Harness(scoring.Scoring) as tools:
        waiting = [tools.start("score", tenant="slow missing") for _ in range(2)]
        assert tools.call("score") == "ann"
        scoring.may_load.set()
        for call in waiting:
            with pytest.raises(errors.Error, match="FileNotFoundError"):
                call.result()
        scoring.log.clear()
        with pytest.raises(errors.Error, match="FileNotFoundError"):
            tools.call("score", tenant="slow missing")
        assert tools.call("score") == "ann"
        assert scoring.log == ["load slow missing"]


def test_cancel_of_the_loading_call_fails_no_other(scoring):
    with Harness(scoring.Scoring) as tools:
        first = tools.start("score", tenant="slow")
        until(lambda: scoring.log)
        second = tools.start("score", tenant="slow")
        assert tools.call("score") == "ann"
        first.cancel()
        with pytest.raises(errors.CallCancelledError):
            first.result()
        scoring.may_load.set()
        assert second.result() == "slow"


def test_no_object_ends_while_a_call_uses_it(scoring):
    with Harness(scoring.Scoring) as tools:
        held = [tools.start("hold", tenant=tenant) for tenant in "abc"]
        until(lambda: len(scoring.log) == 6)
        assert tools.call("score") == "ann"
        until(lambda: "end ann" in scoring.log)
        assert len(scoring.alive) >= 3
        assert not {"end a", "end b", "end c"} & set(scoring.log)
        scoring.may_end.set()
        assert [call.result() for call in held] == ["a", "b", "c"]
        until(lambda: sum(line.startswith("end") for line in scoring.log) == 2)


def test_evicted_objects_are_freed_without_a_garbage_collection(scoring):
    with Harness(scoring.Scoring) as tools:
        gc.disable()
        try:
            for n in range(200):
                tools.call("score", tenant=str(n))
            until(lambda: len(scoring.alive) == 2)
        finally:
            gc.enable()


def test_object_is_made_anew_after_its_ttl(load):
    shop = load("""
    @resource(key=["tenant", "version"], ttl="50ms")
    def model(tenant: str, version) -> Iterator[Model]:
        log.append("load")
        yield Model(f"{tenant} {version}")
        log.append("end")

    @tool
    def score(tenant: str, version, model: Model) -> str:
        return model.name
    """)
    with Harness(shop) as tools:
        assert tools.call("score", tenant="ann", version=1) == "ann 1"
        time.sleep(0.06)
        assert tools.call("score", tenant="ann", version=1) == "ann 1"
        assert shop.log == ["load", "end", "load"]
        assert tools.call("score", tenant="ann", version=True) == "ann True"
        with pytest.raises(errors.Error, match="must be hashable"):
            tools.call("score", tenant="ann", version=[1])


def test_resource_of_a_call_takes_one_with_a_key_which_sees_no_call(load):
    shop = load("""
    @resource(key="tenant")
    def model(tenant: str) -> Model:
        try:
            current()
        except RuntimeError:
            return Model(tenant)

    @resource(scope="call")
    def database(model: Model) -> Db:
        return Db(f"of {model.name}")

    @tool
    def read(tenant: str, db: Db) -> str:
        return str(db)
    """)
    with Harness(shop) as tools:
        assert [tools.call("read", tenant=t) for t in ("ann", "bob")] == ["of ann", "of bob"]
    with Harness(shop, resources={shop.Model: shop.Model("fake")}) as tools:
        assert tools.call("read", tenant="ann") == "of fake"


MODEL = (
    "@resource(key='tenant', keep=3)\ndef model(tenant: str) -> Model:\n    return Model(tenant)\n"
)


def test_batch_has_one_key(load):
    shop = load(
        f"{MODEL}@tool(batch=2, wait='5s')\n"
        "def score(n: list[int], tenant: str, model: Model) -> list[str]:\n"
        "    return [f'{model.name} {sum(n)}' for _ in n]"
    )
    with Harness(shop) as tools:
        calls = [tools.start("score", tenant=t, n=n) for n, t in enumerate(["ann", "bob"] * 2)]
        assert [call.result() for call in calls] == ["ann 2", "bob 4", "ann 2", "bob 4"]


def test_host_is_told_the_names_that_callers_send(load):
    shop = load(
        f"from pydantic import Field\n{MODEL}"
        "@tool\ndef score(model: Model, tenant: str = Field(alias='tenantId')) -> None: ..."
    )
    schema = json.loads(collect(shop).tools["score"].signature.input_schema)
    assert schema["x-snakepit"]["keys"] == [
        {"resource": "model", "arguments": ["tenantId"], "keep": 3}
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f"{MODEL}@tool\ndef g(model: Model) -> None: ...", "needs a named argument"),
        (f"{MODEL}@tool\ndef g(tenant: str, /, model: Model) -> None: ...", "named argument"),
        (
            f"{MODEL}@tool(batch=2)\ndef g(tenant: list[str], model: Model) -> list[int]: ...",
            "one key",
        ),
        (f"{MODEL}@resource\ndef b(model: Model) -> Store: ...", "only a call's resource"),
        ("@resource(key='tenant')\ndef a(name: str) -> Model: ...", "one of its parameters"),
        ("@resource(keep=2)\ndef a() -> Model: ...", "need a key"),
        ("@resource(key='a', scope='call')\ndef a(a: str) -> Model: ...", "no scope"),
        ("@resource(key='a', keep=0)\ndef a(a: str) -> Model: ...", "from 1 on"),
        ("@resource(key='a', ttl='soon')\ndef a(a: str) -> Model: ...", "like '5m'"),
    ],
)
def test_wrong_key_is_refused_at_the_start(load, text, message):
    with pytest.raises(DefinitionError, match=message):
        collect(load(f"{text}\n@tool\ndef f() -> None: ..."))
