"""One run of a tool streams to several callers."""

import asyncio
import itertools
import json
import threading
from collections.abc import AsyncIterator, Iterator

import pytest

from snakepit import Context, errors, tool
from snakepit._adapter import collect
from snakepit._calls import batchstream
from snakepit.testing import Harness


@pytest.fixture(params=["def", "async def"])
def serving(request):
    """Serves a generator of steps as the tool "steps"."""

    def serve(generator, batch=2):
        def plain(ctx: Context, n: list[int]) -> Iterator[list]:
            yield from generator(ctx, n)

        async def on_loop(ctx: Context, n: list[int]) -> AsyncIterator[list]:
            for step in generator(ctx, n):
                yield step

        function = plain if request.param == "def" else on_loop
        return Harness(tool(name="steps", batch=batch, wait="1h")(function))

    return serve


def opened(tools, n):
    """Opens a stream at once; Harness.stream does so at the first read."""
    return tools._begin("steps", {"n": n}, stream=True)


def count_to(_ctx, n):
    for i in itertools.count():
        yield [i if i < most else StopIteration() for most in n]


def test_each_stream_ends_by_itself_and_the_run_with_the_last(serving):
    with serving(count_to, 3) as tools:
        for _ in range(2):
            short, long = opened(tools, 0), opened(tools, 4)
            assert tools.call("steps", n=2) == [0, 1]
            assert (list(short), list(long)) == ([], [0, 1, 2, 3])


def test_none_is_no_chunk_and_an_exception_fails_one_call(serving):
    with serving(lambda *_: [[None, 1], [2, ValueError("no")], [3, 4]]) as tools:
        good, bad = (opened(tools, n) for n in range(2))
        assert list(good) == [2, 3]
        assert next(iter(bad)) == 1
        with pytest.raises(errors.ToolFailedError, match="no"):
            next(iter(bad))


@pytest.mark.parametrize("step", [[1], [1, 2, 3], "ab", None])
def test_step_without_an_item_for_each_call_reaches_no_caller(serving, step):
    with serving(lambda *_: [step]) as tools:
        for call in [opened(tools, n) for n in range(2)]:
            with pytest.raises(errors.InvalidResultError):
                next(iter(call))


def test_run_sees_who_has_left_and_stops_after_the_last(serving):
    contexts = []

    def endless(ctx, _n):
        contexts.append(ctx)
        while True:
            yield [ctx.active] * 2

    with serving(endless) as tools:
        first, second = (opened(tools, n) for n in range(2))
        assert next(iter(first)) == [True, True]
        first.cancel()
        assert [False, True] in second
        assert not contexts[0].cancelled
        second.cancel()
        with pytest.raises(errors.CallCancelledError):
            list(second)
        assert contexts[0].cancelled


def test_caller_that_does_not_read_is_left_behind_with_an_error(serving, monkeypatch):
    monkeypatch.setattr(batchstream, "_PATIENCE", 0.05)
    monkeypatch.setattr(batchstream, "_MAX_BACKLOG", 1000)
    with serving(count_to) as tools:
        slow, got = opened(tools, 100), []
        assert tools.call("steps", n=100) == list(range(100))
        with pytest.raises(errors.Error, match="held up") as raised:
            got.extend(slow)
    assert got == list(range(16))
    assert raised.value.may_have_run


def test_async_tool_is_cancelled_with_its_last_call():
    began, ended = threading.Event(), threading.Event()

    @tool(batch=2, wait=0)
    async def endless(n: list[int]):  # noqa: ARG001
        try:
            began.set()
            await asyncio.Event().wait()
        finally:
            ended.set()

    with Harness(endless) as tools:
        call = tools.start("endless", n=1)
        began.wait()
        call.cancel()
        with pytest.raises(errors.CallCancelledError):
            call.result()
        assert ended.is_set()


def test_schema_is_that_of_one_chunk():
    @tool(batch=2)
    def words(text: list[str]) -> Iterator[list[str | StopIteration | None]]:
        yield text

    signature = collect(words).tools["words"].signature
    assert signature.stream
    assert json.loads(signature.output_schema) == {"type": "string"}


def test_exception_of_the_runs_thread_fails_each_call():
    @tool(batch=2, wait="1h")
    def steps(ctx: Context, n: list[int]) -> Iterator[list[int]]:
        ctx.thread(lambda: 1 / 0)
        threading.Event().wait()
        yield n

    with Harness(steps) as tools:
        for call in [opened(tools, n) for n in range(2)]:
            with pytest.raises(errors.ToolFailedError, match="division"):
                list(call)
