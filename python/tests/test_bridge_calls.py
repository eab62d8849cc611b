"""The conventions by which a worker calls an adapter of the Elixir project."""

import asyncio
import collections
import contextvars
import functools
import json
import threading
from dataclasses import dataclass

import numpy as np
import pydantic
import pytest
from google.protobuf import any_pb2

import snakepit_bridge_pb2 as pb2
from snakepit import _values, errors
from snakepit._tools.elixir.steps import Steps
from snakepit.testing import Harness
from snakepit.v1 import lane_pb2
from snakepit_bridge import BaseAdapter, ThreadSafeAdapter, telemetry, tool
from snakepit_bridge.adapters import TemplateAdapter
from snakepit_bridge.adapters.showcase.tool import StreamChunk
from snakepit_bridge.serialization import TypeSerializer
from snakepit_bridge_pb2_grpc import BridgeServiceStub
from worker_host import WorkerProcess


def adapter_with(execute_tool):
    return type("Adapter", (BaseAdapter,), {"execute_tool": execute_tool})


def passing_on(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function(*args, **kwargs)

    return wrapper


def reading_keywords(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        assert kwargs.get("tool_name") == "echo"
        return function(*args, **kwargs)

    return wrapper


def reading_positions(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        assert args[1] == "echo"
        return function(*args, **kwargs)

    return wrapper


def usual(_self, tool_name, arguments, context):
    return tool_name, arguments, context.session_id


def swapped(_self, tool_name, context=None, arguments=None):
    return tool_name, arguments, context.session_id


async def keyword_only(_self, *, context, arguments, tool_name):
    return tool_name, arguments, context.session_id


def renamed(_self, name, args, ctx):
    return name, args, ctx.session_id


@pytest.mark.parametrize(
    "execute_tool",
    [
        usual,
        swapped,
        keyword_only,
        renamed,
        lambda self, **named: usual(self, **named),  # noqa: PLW0108
        lambda self, *values: usual(self, *values),  # noqa: PLW0108
        lambda self, *values, **named: renamed(self, *values, **named),  # noqa: PLW0108
        lambda self, tool_name, arguments, _more=0, context=0: usual(
            self, tool_name, arguments, context
        ),
        lambda self, name=0, args=0, ctx=0, **_more: renamed(self, name, args, ctx),
        lambda self, tool_name, arguments, context, /: usual(self, tool_name, arguments, context),
        staticmethod(functools.partial(swapped, None)),
        passing_on(swapped),
        passing_on(renamed),
        reading_keywords(usual),
        passing_on(reading_keywords(usual)),
        reading_positions(usual),
    ],
)
def test_execute_tool_gets_each_value_in_its_parameter(execute_tool):
    with Harness(adapter_with(execute_tool), session="ann") as tools:
        assert tools.call("echo", x=7) == ["echo", {"x": 7}, "ann"]


class Unmarked(ThreadSafeAdapter):
    size = 3

    def __init__(self):
        super().__init__()
        self.run_sql = lambda: "secret"

    def execute_tool(self, tool_name, arguments, context):  # noqa: ARG002
        return self.call_tool(tool_name, **arguments)

    def echo(self, x):
        return x

    def get_stats(self):
        return "own"

    def cleanup(self):
        return "secret"

    def _secret(self):
        return "secret"

    @tool()
    def _marked(self):
        return "marked"


def test_call_tool_takes_public_methods_without_the_decorator():
    with Harness(Unmarked) as tools:
        assert [tools.call("echo", x=7), tools.call("get_stats")] == [7, "own"]
    assert Unmarked().call_tool("_marked") == "marked"


@pytest.mark.parametrize(
    "name",
    [
        "_secret",
        "__init__",
        "cleanup",
        "call_tool",
        "set_thread_local",
        "size",
        "run_sql",
        "absent",
    ],
)
def test_call_tool_keeps_the_rest_from_callers(name):
    with pytest.raises(AttributeError, match="has no tool"):
        Unmarked().call_tool(name)


@dataclass
class Rows:
    data: tuple = (1, 2)

    def __iter__(self):
        yield from self.data


class AsyncRows:
    def __aiter__(self):
        asyncio.get_running_loop()
        return self._rows()

    async def _rows(self):
        yield 1
        yield 2


class Model(pydantic.BaseModel):
    a: int = 1


def streaming(result):
    class Declared(BaseAdapter):
        @tool(supports_streaming=True)
        def rows(self):
            return result

    return Declared


@pytest.mark.parametrize(
    ("result", "chunks"),
    [
        (Rows(), [1, 2]),
        (AsyncRows(), [1, 2]),
        (range(1, 3), [1, 2]),
        (collections.deque([bytearray(b"a")]), [b"a"]),
        ((StreamChunk(1), StreamChunk(2, is_final=True)), [1, 2]),
        (StreamChunk(1), [1]),
        ("ab", ["ab"]),
        ({"a": 1}, [{"a": 1}]),
        ((1, 2), [[1, 2]]),
        (np.arange(2), [[0, 1]]),
        (Model(), [{"a": 1}]),
    ],
)
def test_stream_iterates_what_is_not_one_value(result, chunks):
    for kind in streaming(result), adapter_with(lambda *_: result):
        with Harness(kind) as tools:
            assert list(tools.stream("rows")) == chunks


def test_iterable_is_no_stream_unless_one_is_declared_or_asked_for():
    with Harness(adapter_with(lambda *_: range(3))) as tools:
        assert tools.call("rows")["__type__"] == "builtins.range"


def test_iterable_and_its_iterator_are_closed_before_cleanup():
    ended = []

    class Cursor:
        def __iter__(self):
            try:
                yield 1
                raise KeyError
            finally:
                ended.append("iterator")

        def close(self):
            ended.append("iterable")

    kind = streaming(Cursor())
    kind.cleanup = lambda _: ended.append("cleanup")
    with Harness(kind) as tools, pytest.raises(errors.ToolFailedError, match="KeyError"):
        list(tools.stream("rows"))
    assert ended == ["iterator", "iterable", "cleanup"]


def test_methods_of_one_call_share_their_context_variables():
    user = contextvars.ContextVar("user", default="nobody")

    class Adapter(BaseAdapter):
        async def initialize(self):
            user.set(user.get() + ", then ann")

        @tool()
        def who(self):
            return user.get()

        @tool(supports_streaming=True)
        async def ids(self):
            token = telemetry.set_correlation_id("mine")
            yield user.get()
            yield telemetry.get_correlation_id()
            telemetry.reset_correlation_id(token)

    with Harness(Adapter) as tools:
        assert [tools.call("who"), tools.call("who")] == ["nobody, then ann"] * 2
        assert list(tools.stream("ids")) == ["nobody, then ann", "mine"]


def test_cleanup_runs_while_a_cancelled_tool_is_unwinding():
    began, unwinding, cleaned = threading.Event(), threading.Event(), threading.Event()

    class Adapter(BaseAdapter):
        @tool()
        async def wait(self):
            try:
                began.set()
                await asyncio.Event().wait()
            finally:
                unwinding.set()
                cleaned.wait(30)

        def cleanup(self):
            unwinding.wait(30)
            cleaned.set()

    with Harness(Adapter) as tools:
        call = tools.start("wait")
        assert began.wait(30)
        call.cancel()
        assert cleaned.wait(30)
        assert unwinding.is_set()


def test_class_attribute_does_not_hide_the_context():
    class Adapter(BaseAdapter):
        session_context = None

        @tool()
        def session(self):
            return self.session_context.session_id

    with Harness(Adapter, session="ann") as tools:
        assert tools.call("session") == "ann"


def test_template_runs_a_subclass():
    class Adapter(TemplateAdapter):
        def execute_tool(self, tool_name, arguments, context):  # noqa: ARG002
            return self.get_info()

    with Harness(Adapter, session="ann") as tools:
        about = tools.call("about")
    assert (about["initialized"], about["session_id"]) == (True, "ann")


def call_back(stub, name, payload):
    parameters = {"args": any_pb2.Any(value=payload)}
    request = pb2.ExecuteElixirToolRequest(tool_name=name, parameters=parameters)
    response = stub.ExecuteElixirTool(request, timeout=5)
    if not response.success:
        return response.error_message
    return TypeSerializer.decode_any(response.result, response.binary_result or None)


@pytest.fixture
def callbacks():
    stubs = []

    def execute_tool(_self, tool_name, arguments, context):
        assert isinstance(context.stub, BridgeServiceStub)
        stubs.append(context.stub)
        return call_back(stubs[0], tool_name, arguments["payload"])

    with Harness(adapter_with(execute_tool)) as tools:
        tools.host_tool("app.echo", lambda args: args)
        tools.host_tool("app.bytes", lambda args: [bytes(args)])
        yield tools


def test_stub_calls_host_tools_also_after_its_own_call(callbacks):
    for value in [1, "NaN", {"a": None}], "text", 2**53 + 1:
        assert callbacks.call("app.echo", payload=json.dumps(value).encode()) == value


@pytest.mark.parametrize(
    ("name", "payload", "message"),
    [("absent", b"1", "absent"), ("app.echo", b"\xff", "isn't JSON"), ("app.bytes", b"1", "bytes")],
)
def test_stub_answers_a_failure_with_its_cause(callbacks, name, payload, message):
    assert message in callbacks.call(name, payload=payload)


def test_host_tools_are_described_and_callable():
    def add(a):
        """Adds one."""
        return a + 1

    def execute_tool(_self, _name, _arguments, context):
        listed = context.stub.GetExposedElixirTools(pb2.GetExposedElixirToolsRequest()).tools
        return context.elixir_tools, context.elixir_tools["add"](a=1), [t.name for t in listed]

    with Harness(adapter_with(execute_tool)) as tools:
        tools.host_tool("add", add)
        about = {"name": "add", "description": "Adds one.", "parameters": {}}
        assert tools.call("list") == [{"add": about}, 2, ["add"]]


def test_parameters_of_a_host_tool_come_from_its_schema():
    schema = {"properties": {"a": {"type": "integer"}, "b": True}, "required": ["a"]}

    class Host:
        def ask(self, _tool, _arguments):
            return [{"name": "add", "input_schema": json.dumps(schema)}]

    [spec] = BridgeServiceStub(Host()).GetExposedElixirTools(None).tools
    found = [(p.name, p.type, p.required) for p in spec.parameters]
    assert found == [("a", "integer", True), ("b", "any", False)]


KEEPS_ITS_STUB = """
from snakepit_bridge import BaseAdapter, tool
stubs = []
class Adapter(BaseAdapter):
    @tool()
    def keep(self):
        stubs.append(self.session_context.stub)
        return range(1)
    @tool()
    def use(self):
        return stubs[0].ask("lookup", {})
"""


def test_stub_of_a_call_on_the_fast_path_serves_a_later_call(tmp_path):
    with WorkerProcess(tmp_path, KEEPS_ITS_STUB) as worker, worker.lane() as host:
        host.compact = True
        assert host.call("keep")["__type__"] == "builtins.range"
        number = host.open("use", {})
        asked = host.receive()
        while not asked.HasField("call") and not asked.HasField("end"):
            asked = host.receive()
        assert (asked.call.tool, asked.call.parent) == ("lookup", number)
        end = lane_pb2.End(payload=_values.encode(7))
        host.send(lane_pb2.Frame(call_id=asked.call_id, end=end))
        assert _values.decode(host.end(number).payload) == 7


def test_tool_is_cancelled_by_an_interrupt_right_after_its_start(monkeypatch):
    submit, began, ended = asyncio.run_coroutine_threadsafe, threading.Event(), threading.Event()

    def interrupted(work, loop):
        submit(work, loop)
        assert began.wait(30)
        raise KeyboardInterrupt

    async def wait():
        try:
            began.set()
            await asyncio.Event().wait()
        finally:
            ended.set()

    monkeypatch.setattr(asyncio, "run_coroutine_threadsafe", interrupted)
    with pytest.raises(KeyboardInterrupt):
        Steps().run(wait)
    assert ended.wait(30)


def test_tool_whose_mark_is_hidden_is_reported(caplog):
    def logged(function):
        return lambda *args, **kwargs: function(*args, **kwargs)  # noqa: PLW0108

    class Base(BaseAdapter):
        @tool(description="")
        def overridden(self): ...

        @tool(description="")
        def plain(self): ...

    class Tools(Base):
        def overridden(self): ...

        @logged
        @tool(description="")
        def wrapped(self): ...

    with Harness(Tools):
        assert [record.args for record in caplog.records] == [("overridden",), ("wrapped",)]


def test_method_with_lru_cache_is_a_tool():
    class Tools(BaseAdapter):
        @tool(description="")
        @functools.cache  # noqa: B019
        def double(self, n):
            return 2 * n

    with Harness(Tools) as tools:
        assert tools.call("double", n=2) == 4


@pytest.mark.parametrize("dispatches", [False, True])
def test_field_gives_its_default(dispatches):
    class Cleaner(BaseAdapter):
        @tool()
        def clean(self, path=pydantic.Field(), dry_run=pydantic.Field(default=False)):  # noqa: B008
            return [path, dry_run]

    if dispatches:
        Cleaner.execute_tool = lambda self, name, given, _: self.call_tool(name, **given)
    with Harness(Cleaner) as tools:
        assert tools.call("clean", path="a") == ["a", False]
        with pytest.raises(errors.InvalidArgumentsError, match="missing argument 'path'"):
            tools.call("clean")
