"""Adapters in the style of the Elixir project."""

import asyncio
import datetime
import json
import math
import pickle
import threading
from collections import namedtuple

import numpy as np
import pytest

from snakepit import errors
from snakepit.testing import Harness
from snakepit_bridge import serialization, telemetry
from snakepit_bridge.adapters.showcase.tool import StreamChunk
from snakepit_bridge.base_adapter import BaseAdapter, tool
from snakepit_bridge.base_adapter_threaded import ThreadSafeAdapter, thread_safe_method
from snakepit_bridge.heartbeat import HeartbeatClient, HeartbeatConfig
from snakepit_bridge.logging_config import get_logger

life = []


class Shop(BaseAdapter):
    def __init__(self):
        super().__init__()
        self.calls = 0

    async def initialize(self):
        life.append("initialize")

    def cleanup(self):
        life.append("cleanup")

    @tool(description="Counts.")
    def count(self, by: int = 1):
        self.calls += by
        return {"calls": self.calls, "session": self.session_id}

    @tool(description="Fails.")
    def fail(self):
        raise KeyError("tea")

    @tool(supports_streaming=True)
    def letters(self, word: str):
        for letter in word:
            life.append(letter)
            yield StreamChunk({"letter": letter}, is_final=letter == word[-1])

    @tool(supports_streaming=True)
    async def odd(self):
        await asyncio.sleep(0)
        yield object()

    @tool()
    def price(self, item: str):
        context = self.session_context
        assert list(context.elixir_tools) == ["lookup"]
        with pytest.raises(ValueError, match="missing"):
            context.call_elixir_tool("missing")
        return context.elixir_tools["lookup"](item=item)

    @tool()
    async def alive(self):
        client = HeartbeatClient(self.session_context.stub, self.session_id)
        return (await client.ping_once()).session_valid

    @tool()
    def echo(self, value):
        return value


class Dispatching(BaseAdapter):
    @tool()
    def listed(self):
        return "listed"

    def execute_tool(self, tool_name, arguments, context):
        if tool_name == "listed":
            return self.call_tool(tool_name, **arguments)
        return [tool_name, arguments, context.session_id]


@pytest.fixture
def shop():
    life.clear()
    with Harness(Shop, session="ann") as harness:
        yield harness


def test_each_call_has_its_own_instance(shop):
    assert [shop.call("count"), shop.call("count")] == [{"calls": 1, "session": "ann"}] * 2
    with pytest.raises(errors.ToolFailedError, match="KeyError"):
        shop.call("fail")
    assert life == ["initialize", "cleanup"] * 3


def test_cleanup_follows_the_last_chunk(shop):
    assert list(shop.stream("letters", word="hi")) == [{"letter": "h"}, {"letter": "i"}]
    assert life == ["initialize", "h", "i", "cleanup"]


def test_chunk_without_an_encoding_is_a_marker(shop):
    marker = {"__ffi_unserializable__": True, "__type__": "builtins.object"}
    assert list(shop.stream("odd")) == [marker]


def test_host_tools_are_the_tools_of_elixir(shop):
    shop.host_tool("lookup", lambda item: {item: [2.5, "a cup"]})
    assert shop.call("price", item="tea") == {"tea": [2.5, "a cup"]}


def test_heartbeat_reaches_the_host(shop):
    assert shop.call("alive") is True
    assert HeartbeatConfig.from_mapping({"interval_ms": 5, "other": 1}).interval_ms == 5


@pytest.mark.parametrize("value", [7, 2**53 + 1, None, b"ab", "None", {"a": math.inf}])
def test_result_keeps_its_type(shop, value):
    got = shop.call("echo", value=value)
    assert (got, type(got)) == (value, type(value))


def test_pickle_is_bytes(shop):
    assert shop.call("echo", value=pickle.dumps([1])) == pickle.dumps([1])


def test_tools_are_listed_with_their_parameters():
    [count] = [t for t in Shop().get_tools() if t.name == "count"]
    assert count.description == "Counts."
    assert [(p.name, p.type, p.required) for p in count.parameters] == [("by", "integer", False)]


def test_execute_tool_gets_every_name():
    with Harness(Dispatching, session="ann") as tools:
        assert tools.call("listed") == "listed"
        assert tools.call("other", a=1) == ["other", {"a": 1}, "ann"]


def test_thread_safe_adapter_runs_calls_at_once():
    together = threading.Barrier(4)

    class Threads(ThreadSafeAdapter):
        __thread_safe__ = True

        @thread_safe_method
        @tool(description="Meets the others.")
        def meet(self, name: str):
            self.set_thread_local("name", name)
            together.wait(30)
            with self.acquire_lock():
                active = self.get_stats()["tracker"]["total_active_requests"]
            together.wait(30)
            return [self.get_thread_local("name"), active]

    with Harness(Threads) as tools:
        calls = [tools.start("meet", name=name) for name in "abcd"]
        assert [call.result() for call in calls] == [[name, 4] for name in "abcd"]


class Secretive:
    def __repr__(self):
        return "Client(api_key='abc123', region='eu')"


def test_objects_become_data():
    class Row:
        def to_dict(self):
            return {"day": datetime.date(2024, 2, 29)}

    circle = []
    circle.append(circle)
    point = namedtuple("Point", "x y")(1, 2)
    assert serialization.to_plain([Row(), point, np.arange(2), circle]) == [
        {"day": "2024-02-29"},
        {"x": 1, "y": 2},
        [0, 1],
        [{"__ffi_unserializable__": True, "__type__": "builtins.list"}],
    ]
    assert json.dumps(np.arange(2), cls=serialization.GracefulJSONEncoder) == "[0, 1]"


@pytest.mark.parametrize(
    ("detail", "length", "text"),
    [
        ("none", "", None),
        ("repr_truncated", "6", "Client"),
        ("repr_truncated", "-1", ""),
        ("repr_redacted_truncated", "", "Client(api_key=<REDACTED>, region='eu')"),
    ],
)
def test_environment_says_what_a_marker_tells(monkeypatch, detail, length, text):
    monkeypatch.setenv("SNAKEPIT_UNSERIALIZABLE_DETAIL", detail)
    monkeypatch.setenv("SNAKEPIT_UNSERIALIZABLE_REPR_MAXLEN", length)
    assert serialization.to_plain(Secretive()).get("__repr__") == text


def test_marker_says_that_its_repr_has_raised(monkeypatch):
    class Broken:
        def __repr__(self):
            raise RuntimeError("no text")

    monkeypatch.setenv("SNAKEPIT_UNSERIALIZABLE_DETAIL", "repr_truncated")
    assert serialization.to_plain(Broken())["__repr__"] == f"<repr failed for {__name__}.Broken>"


def test_large_array_is_a_marker(monkeypatch):
    monkeypatch.setenv("SNAKEPIT_TOLIST_MAX_ELEMENTS", "3")
    assert serialization.to_plain(np.zeros((2, 2)))["__type__"] == "numpy.ndarray"


def test_span_reports_its_start_and_its_end(monkeypatch):
    class Recorder(list):
        def emit(self, event, measurements, metadata, correlation_id):
            self.append((event, *measurements, metadata, correlation_id))

    monkeypatch.setattr(telemetry, "_backend", [None])
    telemetry.set_backend(events := Recorder())
    with pytest.raises(KeyError), telemetry.span("load", {"n": 1}, "c1"):
        raise KeyError
    assert events == [
        ("load.start", "system_time", {"n": 1}, "c1"),
        ("load.exception", "duration", {"n": 1, "error_type": "KeyError"}, "c1"),
    ]


def test_loggers_are_below_snakepit():
    assert get_logger("shop").name == get_logger("snakepit.shop").name == "snakepit.shop"
