"""Calls that wait for a host tool on the fast path, in a real worker with several slots."""

import itertools
import random
from collections.abc import Iterator

import pytest

from snakepit import _values
from snakepit.v1 import error_pb2, lane_pb2
from worker_host import LaneHost, WorkerProcess

SLOTS = 4
TOOLS = """
import threading, time
from snakepit import Adapter, Context, current, tool

class Tools(Adapter):
    slots = 4
    running, most, barrier = set(), 0, threading.Barrier(2)

    @tool
    def ask(self, ctx: Context, n: int = 0, times: int = 1, then: str = "") -> int:
        self.running.add(ctx)
        Tools.most = max(self.most, len(self.running))
        try:
            for _ in range(times):
                n = ctx.call("next", n=n)
            if then == "meet":
                self.barrier.wait()
            while then == "spin":
                time.sleep(0.001)
            assert current() is ctx
            return n
        finally:
            self.running.remove(ctx)

    @tool
    async def most_at_once(self) -> int:
        return self.most
"""
_incarnations = itertools.count(1)


@pytest.fixture(scope="module")
def worker(tmp_path_factory) -> Iterator[WorkerProcess]:
    with WorkerProcess(tmp_path_factory.mktemp("w"), TOOLS) as started:
        yield started


@pytest.fixture
def host(worker) -> Iterator[LaneHost]:
    with worker.lane(next(_incarnations)) as lane:
        assert any(runs_on_fast_path(lane) for _ in range(20_000))
        yield lane


def ask(timeout_us=0, **arguments):
    return lane_pb2.Call(tool="ask", payload=_values.encode(arguments), timeout_us=timeout_us)


def questions(host, count):
    frames = (frame for frame in iter(host.receive, None) if frame.HasField("call"))
    return list(itertools.islice(frames, count))


def answer(host, question):
    n = _values.decode(question.call.payload)["n"]
    end = lane_pb2.End(payload=_values.encode(n + 1))
    host.send(lane_pb2.Frame(call_id=question.call_id, end=end))


def runs_on_fast_path(host, calls=1, times=1):
    """Answers the last call first. A busy machine may have any one call promoted."""
    numbers = host.open_together(*(ask(n=10 * i, times=times) for i in range(calls)))
    were_compact = []
    for question in reversed(questions(host, calls)):
        number = question.call.parent
        answer(host, question)
        for _ in range(times - 1):
            answer(host, *questions(host, 1))
        assert _values.decode(host.end(number).payload) == 10 * numbers.index(number) + times
        were_compact.append(host.was_compact)
    return all(were_compact)


@pytest.mark.parametrize("times", [1, 3])
def test_calls_in_all_slots_wait_for_the_host_without_a_promotion(host, times):
    assert any(runs_on_fast_path(host, SLOTS, times) for _ in range(2000))


def test_the_last_free_slot_gets_its_answers_without_a_promotion(host):
    for _ in range(SLOTS - 1):
        host.open_together(ask(times=0, then="spin"))
    host.wait_until_busy()
    assert any(runs_on_fast_path(host) for _ in range(20_000))


def test_a_cancel_ends_the_wait_and_spares_the_other_calls(host):
    first, second = host.open_together(ask(), ask(n=5))
    asked = {question.call.parent: question for question in questions(host, 2)}
    host.cancel(first)
    assert host.end(first).error.reason == "cancelled"
    answer(host, asked[second])
    assert _values.decode(host.end(second).payload) == 6


@pytest.mark.parametrize("is_answered", [False, True])
def test_a_deadline_holds_before_and_after_the_answer(host, is_answered):
    _, late = host.open_together(ask(timeout_us=60_000_000), ask(timeout_us=500_000, then="spin"))
    for question in questions(host, 2):
        if is_answered and question.call.parent == late:
            answer(host, question)
    assert host.end(late).error.reason == "deadline"


def test_the_error_of_a_host_tool_is_raised_in_its_call(host):
    (number,) = host.open_together(ask())
    (question,) = questions(host, 1)
    end = lane_pb2.End(error=error_pb2.Error(reason="conflict", message="another version"))
    host.send(lane_pb2.Frame(call_id=question.call_id, end=end))
    assert "another version" in host.end(number).error.message


def test_a_tool_that_blocks_after_its_answer_leaves_the_other_slots_free(host):
    for _ in range(2):
        host.open_together(ask(then="meet"))
        answer(host, *questions(host, 1))
    ends = (frame.end for frame in iter(host.receive, None) if frame.HasField("end"))
    assert [_values.decode(end.payload) for end in itertools.islice(ends, 2)] == [1, 1]


@pytest.mark.parametrize("seed", range(3))
def test_each_call_gets_its_own_answers_and_a_slot_whatever_the_order(host, seed):
    dice = random.Random(seed)  # noqa: S311
    wanted, cancelled, unanswered, calls = {}, set(), [], itertools.count(step=10)

    def can_go_on():
        """Tells whether the worker will send a frame without another answer."""
        return len(unanswered) < min(len(wanted), SLOTS)

    for _ in range(2000):
        step = dice.random()
        if step < 0.2 and len(wanted) < dice.choice([SLOTS] * 30 + [2 * SLOTS]):
            n, times = next(calls), dice.randrange(3)
            wanted[host.open_together(ask(n=n, times=times))[0]] = n + times
        elif step < 0.203 and wanted:
            number = dice.choice(sorted(wanted))
            cancelled.add(number)
            host.cancel(number)
        elif step < 0.6 and unanswered:
            answer(host, unanswered.pop(dice.randrange(len(unanswered))))
        elif can_go_on():
            frame = host.receive()
            if frame.HasField("call"):
                unanswered.append(frame)
            elif frame.HasField("end"):
                result = wanted.pop(frame.call_id)
                is_cancelled = frame.call_id in cancelled and frame.end.error.reason == "cancelled"
                assert is_cancelled or _values.decode(frame.end.payload) == result
    for number in wanted:
        host.cancel(number)
    assert host.call("most_at_once") <= SLOTS
