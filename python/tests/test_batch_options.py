"""Batches with options that their calls share, and with a cache."""

import itertools
import threading
from typing import Annotated, Any

import numpy as np
import pydantic
import pytest

from snakepit import Adapter, Context, DefinitionError, errors, tool
from snakepit._adapter import collect
from snakepit.testing import Harness


@pytest.mark.parametrize("count", [1, 3])
def test_calls_are_grouped_by_their_options(count):
    class Groups(Adapter):
        slots = count

        @tool(batch=2, wait="1h")
        def show(self, n: list[int], by: int | bool | float = 1) -> list[str]:
            return [f"{n} {by}"] * len(n)

    options = [{}, {"by": True}, {"by": 1.0}, {"by": 1}, {"by": True}, {"by": 1.0}]
    with Harness(Groups()) as tools:
        calls = [tools.start("show", n=n, **given) for n, given in enumerate(options)]
        assert [c.result() for c in calls] == ["[0, 3] 1", "[1, 4] True", "[2, 5] 1.0"] * 2


def test_rare_option_runs_before_later_full_batches():
    runs, go_on = [], threading.Event()

    @tool(batch=2, wait=0)
    def note(n: list[int], kind: str) -> list[int]:
        go_on.wait()
        runs.append(kind)
        return n

    with Harness(note) as tools:
        calls = [tools.start("note", n=0, kind=kind) for kind in "abaaaaaa"]
        go_on.set()
        for call in calls:
            call.result()
    assert runs[1] == "b"


def test_call_never_runs_with_an_option_that_was_made_for_another():
    numbers = itertools.count()

    @tool(batch=2, wait="1h")
    def whose(n: list[int], user: Annotated[int, pydantic.AfterValidator(lambda _: next(numbers))]):
        return [user] * len(n)

    with Harness(whose) as tools:
        first, second = (tools.start("whose", n=n, user=0) for n in range(2))
        assert first.result() == 0
        with pytest.raises(errors.InvalidArgumentsError, match="share 'user'"):
            second.result()


@pytest.mark.parametrize("hint", [Any, np.ndarray, list[int] | None, Annotated[list[int], ""]])
def test_hint_that_may_mean_all_calls_is_no_option(hint):
    def unclear(n: list[int], other: hint): ...

    with pytest.raises(DefinitionError, match="'other' is a list"):
        collect(tool(batch=2)(unclear))


@pytest.mark.parametrize(("wait", "is_reported"), [("1000h", True), (50, True), ("50ms", False)])
def test_absurd_wait_is_reported(wait, is_reported, caplog):
    def patient(n: list[int]): ...

    collect(tool(batch=2, wait=wait)(patient))
    assert ("waits that long" in caplog.text) == is_reported


def test_run_gets_only_what_the_cache_lacks():
    runs = []

    @tool(batch=2, wait="1h", cache=10)
    def scale(n: list[int], by: int = 1) -> list[int]:
        runs.append(n)
        return [i * by for i in n]

    with Harness(scale) as tools:
        for numbers, by in ([1, 2], 1), ([2], 1), ([3, 1], 1), ([1, 2], 5):
            calls = [tools.start("scale", n=n, by=by) for n in numbers]
            assert [call.result() for call in calls] == [n * by for n in numbers]
    assert runs == [[1, 2], [3], [1, 2]]


def test_failures_and_results_of_a_stopped_run_are_not_kept():
    began = threading.Event()
    answers = iter([["half"], [ValueError()], ["too", "many"], ["whole"]])

    @tool(batch=2, wait=0, cache=10, cancel="cooperative")
    def flaky(ctx: Context, n: list[int]):  # noqa: ARG001
        answer = next(answers)
        began.set()
        while answer == ["half"] and not ctx.cancelled:
            pass
        return answer

    with Harness(flaky) as tools:
        stopped = tools.start("flaky", n=1)
        began.wait()
        stopped.cancel()
        for error in errors.ToolFailedError, errors.InvalidResultError:
            with pytest.raises(error):
                tools.call("flaky", n=1)
        assert [tools.call("flaky", n=1) for _ in range(2)] == ["whole"] * 2


def test_call_leaves_while_the_arguments_of_another_are_checked():
    began, go_on = threading.Event(), threading.Event()

    def slowly(n):
        began.set()
        go_on.wait()
        return n

    @tool(batch=2, wait="1h")
    def rows(n: list[Annotated[int, pydantic.AfterValidator(slowly)]]):
        return [n] * len(n)

    with Harness(rows) as tools:
        first, second = (tools.start("rows", n=n) for n in range(2))
        began.wait()
        second.cancel()
        with pytest.raises(errors.CallCancelledError):
            second.result()
        go_on.set()
        assert first.result() == [0]


def test_the_item_of_a_cancelled_call_is_not_cached():
    begun, go_on = threading.Event(), threading.Event()

    @tool(batch=2, wait="1h", cache=8)
    def work(n: list[int], ctx: Context) -> list[bool]:  # noqa: ARG001
        begun.set()
        go_on.wait()
        return ctx.active

    with Harness(work) as tools:
        left, stays = tools.start("work", n=1), tools.start("work", n=2)
        begun.wait()
        left.cancel()
        go_on.set()
        assert stays.result()
        again, _ = tools.start("work", n=1), tools.start("work", n=3)
        assert again.result()


def test_a_generator_of_each_calls_result_is_refused():
    @tool(batch=2)
    def split(text: list[str]) -> list[list[str]]:
        yield from map(str.split, text)

    with pytest.raises(DefinitionError, match="return a list"):
        collect(split)
