"""A cache, batches and slots change no answer: each tool answers as its plain twin does."""

import random
from contextvars import ContextVar
from typing import Any

import pytest

from snakepit import Adapter, current, errors, tool
from snakepit.testing import Harness

VALUES = [0, 1, 1.0, True, "a", "b", None, [1], (1,), {"a": 1, "b": 2}, {"b": 2, "a": 1}]
SESSIONS = [None, "ann", "bob"]
SEEDS = range(8)

last = ContextVar("last", default="unset")


def act(how, x, shared):
    """Does one of the things on which a result can depend."""
    if how == "value":
        return repr(x)
    if how == "reuse":
        shared[:] = [x]
        return shared
    if how == "variable":
        before = last.get()
        last.set(repr(x))
        return before
    session = current().session
    if session is None or how == "id":
        return session and session.id
    state = session.state
    if how == "write":
        state[str(x)[:1]] = x
    reads = {
        "key": lambda: state["a"],
        "has": lambda: "1" in state,
        "items": lambda: repr(dict(state)),
        "version": lambda: state.version("a"),
        "count": lambda: state.modify("n", lambda n: n + 1, default=0),
        "write": lambda: None,
    }
    return reads[how]()


WAYS = ["value", "reuse", "variable", "id", "key", "has", "items", "version", "count", "write"]


def adapter(slots=1, **options):
    class Tools(Adapter):
        def setup(self):
            self.runs, self.shared = 0, []
            self.token = last.set("set up")

        def close(self):
            last.reset(self.token)

        @tool(**options)
        def run(self, how: str, x: Any = 0):
            self.runs += 1
            return act(how, x, self.shared)

    Tools.slots = slots
    return Harness(Tools)


def outcome(call):
    try:
        return repr(call.result())
    except errors.Error as e:
        return e.reason


def answers(tools, seed):
    dice, given = random.Random(seed), []  # noqa: S311
    values = [*dice.sample(VALUES, 3), "a"]
    for _ in range(300):
        tools.session = dice.choice(SESSIONS)
        if tools.session and dice.random() < 0.05:
            tools.close_session()
        given.append(outcome(tools.start("run", how=dice.choice(WAYS), x=dice.choice(values))))
    return given


def answers_and_runs(seed, **options):
    with adapter(**options) as tools:
        return answers(tools, seed), tools.adapter.runs


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.slow
def test_cached_tool_answers_as_an_uncached_one(seed):
    plain, all_runs = answers_and_runs(seed)
    cached, runs = answers_and_runs(seed, cache=1000 if seed % 2 else 16)
    assert cached == plain
    assert runs < all_runs


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.slow
def test_four_slots_answer_as_one(seed):
    assert answers_and_runs(seed, slots=4) == answers_and_runs(seed)


def invert(n, by):
    return by / n if n else ValueError("zero has no inverse")


@pytest.mark.parametrize("seed", SEEDS)
def test_batch_tool_answers_as_a_plain_one(seed):
    dice = random.Random(seed)  # noqa: S311

    class Tools(Adapter):
        slots = dice.choice([1, 4])

        @tool
        def plain(self, n: int, by: int = 1) -> float:
            result = invert(n, by)
            if isinstance(result, Exception):
                raise result
            return result

        @tool(batch=dice.randint(2, 9), wait="1ms")
        def batch(self, n: list[int], by: list[int] = 1) -> list[float | ValueError]:
            return list(map(invert, n, by))

    given = [
        {"n": dice.choice([0, 1, 2, 3, 7, "x"])} | dice.choice([{}, {"by": i}]) for i in range(100)
    ]
    with Harness(Tools) as tools:
        calls = {name: [tools.start(name, **a) for a in given] for name in ("plain", "batch")}
        assert list(map(outcome, calls["batch"])) == list(map(outcome, calls["plain"]))
