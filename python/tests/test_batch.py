"""One run of a tool serves several calls."""

import asyncio
import itertools
import json
import threading
from collections import UserDict, deque
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Annotated, Any, NamedTuple

import numpy as np
import pandas as pd
import polars as pl
import pydantic
import pytest

from snakepit import Adapter, Context, DefinitionError, errors, tool
from snakepit._adapter import collect
from snakepit._calls.batchcontext import BatchContext
from snakepit.testing import Harness


def results(tools, name, numbers):
    calls = [tools.start(name, n=n) for n in numbers]
    return [call.result() for call in calls]


def test_full_batch_runs_once_without_waiting():
    sizes = []

    @tool(batch=4, wait="1h")
    def double(n: list[int]) -> list[int]:
        sizes.append(len(n))
        return [2 * i for i in n]

    with Harness(double) as tools:
        assert results(tools, "double", range(8)) == [0, 2, 4, 6, 8, 10, 12, 14]
    assert sizes == [4, 4]


def test_single_call_runs_after_the_wait():
    @tool(batch=32, wait="1ms")
    def add(a: list[int], b: list[int]) -> list[int]:
        return [x + y for x, y in zip(a, b, strict=True)]

    with Harness(add) as tools:
        assert tools.call("add", a=1, b=2) == 3


def test_async_tool_gets_a_batch():
    @tool(batch=3, wait="1h")
    async def size(n: list[int]) -> list[int]:
        await asyncio.sleep(0)
        return [len(n)] * len(n)

    with Harness(size) as tools:
        assert results(tools, "size", range(3)) == [3, 3, 3]


def test_calls_that_leave_out_a_default_get_it():
    @tool(batch=2, wait="1h")
    def scale(n: list[int], by: list[int] = 10) -> list[int]:
        return [a * b for a, b in zip(n, by, strict=True)]

    with Harness(scale) as tools:
        first, second = tools.start("scale", n=1), tools.start("scale", n=2, by=3)
        assert (first.result(), second.result()) == (10, 6)


def test_schema_is_that_of_one_call():
    @tool(batch=2)
    def length(text: list[str]) -> list[int | ValueError]:
        return [len(t) for t in text]

    signature = collect(length).tools["length"].signature
    assert json.loads(signature.input_schema)["properties"] == {"text": {"type": "string"}}
    assert json.loads(signature.output_schema) == {"type": "integer"}


def test_wrong_arguments_and_an_item_that_is_an_exception_fail_one_call():
    @tool(batch=3, wait="1h")
    def invert(n: list[int]) -> list[float | ValueError]:
        return [1 / i if i else ValueError("zero") for i in n]

    with Harness(invert) as tools:
        wrong, zero, good = (tools.start("invert", n=n) for n in ("x", 0, 4))
        with pytest.raises(errors.InvalidArgumentsError):
            wrong.result()
        with pytest.raises(errors.ToolFailedError, match="zero"):
            zero.result()
        assert good.result() == 0.25


@pytest.mark.parametrize(
    ("run", "error"),
    [(lambda: 1 / 0, errors.ToolFailedError), (lambda: [1], errors.InvalidResultError)],
)
def test_failed_run_fails_each_call(run, error):
    @tool(batch=2, wait="1h")
    def broken(n: list[int]) -> list[int]:  # noqa: ARG001
        return run()

    with Harness(broken) as tools:
        for call in [tools.start("broken", n=n) for n in range(2)]:
            with pytest.raises(error):
                call.result()


def test_cancel_ends_one_call_and_the_run_goes_on():
    began, go_on = threading.Event(), threading.Event()

    @tool(batch=2, wait="1h")
    def slow(n: list[int]) -> list[int]:
        began.set()
        go_on.wait()
        return n

    with Harness(slow) as tools:
        first, second = tools.start("slow", n=1), tools.start("slow", n=2)
        began.wait()
        first.cancel()
        with pytest.raises(errors.CallCancelledError):
            first.result()
        go_on.set()
        assert second.result() == 2


def test_run_is_interrupted_when_its_last_call_is_cancelled():
    began, ended = threading.Event(), threading.Event()

    @tool(batch=2, wait="1h")
    def endless(n: list[int]) -> list[int]:
        try:
            began.set()
            while not ended.wait(0.01):
                pass
        finally:
            ended.set()
        return n

    with Harness(endless) as tools:
        calls = [tools.start("endless", n=n) for n in range(2)]
        began.wait()
        for call in calls:
            call.cancel()
            with pytest.raises(errors.CallCancelledError):
                call.result()
        assert ended.is_set()


def scalar(n: int) -> list[int]: ...
def iterators(n: list[int]) -> list[Iterator[int]]: ...
def streams(n: list[int]) -> Iterator[int]:
    yield from n


@pytest.mark.parametrize(
    ("function", "options", "message"),
    [
        (scalar, {"batch": 2}, "'n' is a list"),
        (streams, {"batch": 2}, "chunks"),
        (iterators, {"batch": 2}, "chunks"),
        (streams, {"batch": 513}, "up to 512"),
        (streams, {"batch": 2, "wait": "soon"}, "5ms"),
    ],
)
def test_what_cannot_be_batched_is_refused_at_the_start(function, options, message):
    with pytest.raises(DefinitionError, match=message):
        collect(tool(**options)(function))


def test_batch_takes_an_optional_context():
    @tool(batch=2, wait=0)
    def named(n: list[int], ctx: Context | None = None) -> list[str]:
        return [ctx.tool] * len(n)

    with Harness(named) as tools:
        assert tools.call("named", n=1) == "named"


def test_cancel_of_a_gathering_call_leaves_no_other_call_waiting():
    class Sizes(Adapter):
        slots = 4

        @tool(batch=3, wait="10m")
        def size(self, n: list[int]) -> list[int]:
            return n

        @tool
        def plain(self) -> str:
            return "free"

    with Harness(Sizes()) as tools:
        for _ in range(20):
            first, second = tools.start("size", n=1), tools.start("size", n=2)
            assert tools.call("plain") == "free"
            first.cancel()
            assert second.result() == 2


@pytest.mark.parametrize("count", [1, 2, 8])
def test_free_slots_do_not_break_a_batch_up(count):
    class Sizes(Adapter):
        slots = count

        @tool(batch=4, wait="10m")
        def size(self, n: list[int]) -> list[int]:
            return [len(n)] * len(n)

    with Harness(Sizes()) as tools:
        for _ in range(20):
            calls = [tools.start("size", n=n) for n in range(8)]
            assert [call.result() for call in calls] == [4] * 8


class Columns(NamedTuple):
    label: list
    score: list


class Output(pydantic.BaseModel):
    label: list
    score: list


COLUMNS = {"label": ["a", "b"], "score": [1, 2]}


def giving(result, hint=Any):
    @tool(batch=2, wait="1h")
    def give(n: list[int]) -> hint:  # noqa: ARG001
        return result

    return Harness(give)


@pytest.mark.parametrize(
    ("result", "why"),
    [
        (COLUMNS, "its keys"),
        (UserDict(COLUMNS), "its keys"),
        (pd.DataFrame(COLUMNS), "its columns"),
        (pl.DataFrame(COLUMNS), "its columns"),
        (Columns(**COLUMNS), "its fields"),
        (Output(**COLUMNS), "its fields"),
        ((["a", "b"], [0.5, None]), "are columns"),
        ((np.array([1, 2]), np.array([0.5, 0.25])), "are columns"),
        ((["a", "b"], np.zeros((2, 3))), "are columns"),
        ("ab", "one text"),
        (b"ab", "of bytes"),
        ({1, 2}, "no order"),
        (None, "no items"),
        (np.float32(1), "no items"),
        ([1, 2, 3], "gave 3 results"),
        (itertools.count(), "gave more than 2 results"),
    ],
)
def test_result_that_is_no_sequence_of_results_is_refused(result, why):
    with giving(result) as tools:
        for call in [tools.start("give", n=n) for n in range(2)]:
            with pytest.raises(errors.InvalidResultError, match=why):
                call.result()


@pytest.mark.parametrize(
    "kind",
    [tuple, np.array, pd.Series, pl.Series, deque, iter, lambda v: dict(enumerate(v)).values()],
)
def test_result_may_be_any_sequence(kind):
    with giving(kind([5, 6])) as tools:
        assert results(tools, "give", range(2)) == [5, 6]


@pytest.mark.parametrize(
    "hint", [tuple[list[int], list[int]], Annotated[tuple[list, list], "two"] | None]
)
def test_tuple_of_a_fixed_length_is_refused(hint):
    with giving(([1, 2], [3, 4]), hint) as tools:
        for call in [tools.start("give", n=n) for n in range(2)]:
            with pytest.raises(errors.InvalidResultError, match="are columns"):
                call.result()


@pytest.mark.parametrize(
    ("result", "hint"),
    [
        (([1, 2], [0.5, 1.5]), Any),
        ((["a", 1], ["b", 2]), Any),
        ((["a", "b"], [None, None]), Any),
        ((["a", "b"], [1, 2]), tuple[list, ...]),
        ((5, 6), tuple[int]),
        ([["a", "b"], ["c", "d"]], tuple[Any, Any]),
    ],
)
def test_results_are_not_taken_for_columns(result, hint):
    with giving(result, hint) as tools:
        assert results(tools, "give", range(2)) == list(result)


def test_model_that_loops_over_its_root_is_a_sequence():
    class Numbers(pydantic.RootModel[list[int]]):
        def __iter__(self):
            return iter(self.root)

    with giving(Numbers([5, 6])) as tools:
        assert results(tools, "give", range(2)) == [5, 6]


def test_iterator_may_reuse_its_buffer_for_the_next_item():
    buffer = []

    def fill(n):
        buffer[:] = [n]
        return buffer

    with giving(map(fill, (5, 6))) as tools:
        assert results(tools, "give", range(2)) == [[5], [6]]


def test_series_that_was_sorted_is_refused() -> None:
    @tool(batch=2, wait="60s")
    def sorting(n: list[int]):
        return pd.Series(n).sort_values()

    with Harness(sorting) as tools:
        assert [call.result() for call in [tools.start("sorting", n=n) for n in (1, 2)]] == [1, 2]
        for call in [tools.start("sorting", n=n) for n in (2, 1)]:
            with pytest.raises(errors.InvalidResultError, match="labels are out of order"):
                call.result()


def test_a_batch_that_reads_the_session_which_a_caller_has_sent_fails():
    @tool(batch=2, wait=0)
    def tenant(n: list[int], ctx: Context) -> list[str]:
        return [ctx.session or ctx.metadata.get("tenant", "public")] * len(n)

    with Harness(tenant) as tools:
        assert tools.call("tenant", n=1) == "public"
    with (
        Harness(tenant, session="ann") as tools,
        pytest.raises(errors.Error, match=r"has sent ctx\.session"),
    ):
        tools.call("tenant", n=1)


def test_a_batch_that_reads_the_metadata_which_a_caller_has_sent_fails():
    requests = [SimpleNamespace(metadata={}), SimpleNamespace(metadata={"locale": "de"})]
    calls = [SimpleNamespace(request=request) for request in requests]
    with pytest.raises(RuntimeError, match=r"has sent ctx\.metadata"):
        BatchContext(None, "greet", calls).metadata.get("locale")
