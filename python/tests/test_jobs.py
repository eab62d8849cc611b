"""Jobs that tools submit, in the harness. integration/callers/test_jobs.py has the real host."""

import asyncio
import datetime as dt
import io
import itertools
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from types import MappingProxyType, ModuleType
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import numpy as np
import pytest
from pydantic import Field

from snakepit import Adapter, Caller, Context, DefinitionError, errors, tool
from snakepit._api import jobs
from snakepit.testing import Harness


class Reminders(Adapter):
    @tool
    def plan(self, ctx: Context, name: str, arguments: Any, options: dict[str, Any]) -> str:
        return ctx.submit(name, arguments, **options)

    @tool
    def forget(self, ctx: Context, job: str) -> bool:
        return ctx.cancel_job(job)

    @tool
    async def in_loop(self, ctx: Context) -> list[Any]:
        for blocking in (ctx.submit, ctx.cancel_job):
            with pytest.raises(RuntimeError, match=f"await ctx.a{blocking.__name__}"):
                blocking("remind")
        ids = await asyncio.gather(
            *(ctx.asubmit("remind", {"text": name}, id=name) for name in "ab")
        )
        return [ids, await ctx.acancel_job("a"), await ctx.acancel_job("c")]

    @tool
    def remind(self, ctx: Context, text: str) -> list[Any]:
        return [text, ctx.session and ctx.session.id, ctx.caller.name, dict(ctx.metadata)]

    @tool
    def again(self, ctx: Context, n: int) -> int:
        ctx.submit("again", {"n": n + 1}, id="loop", replace=True)
        return n

    @tool(idempotent=True)
    def flaky(self, is_final: bool) -> None:
        raise errors.NotFoundError("gone") if is_final else ConnectionError("away")

    @tool
    async def gather(self, ctx: Context) -> list[Any]:
        found = [[job.id, job.state, job.result] async for job in ctx.aneeded()]
        return [ctx.job_id, dict(ctx.metadata), found]

    @tool(cache=10)
    def cached(self, ctx: Context) -> None:
        ctx.submit("remind", {"text": "tea"})


@pytest.fixture
def harness():
    with Harness(Reminders, session="ann") as made:
        yield made


def plan(harness, name="remind", arguments=MappingProxyType({"text": "tea"}), **options):
    return harness.call("plan", name=name, arguments=dict(arguments), options=options)


def test_a_job_is_recorded_and_runs_in_its_session_as_its_caller(harness):
    harness.caller = Caller("token", "shop")
    assert plan(harness, after=600, id="nudge", metadata={"k": "v"}) == "ann/nudge"
    [job] = harness.jobs()
    assert (job.tool, job.arguments, job.session) == ("remind", {"text": "tea"}, "ann")
    assert (job.after, job.state) == (dt.timedelta(minutes=10), "queued")
    harness.session, harness.caller = "bob", None
    assert harness.run_job(job.id) == ["tea", "ann", "shop", {"k": "v"}]
    assert job.state == "done"
    with pytest.raises(errors.ConflictError, match="is done"):
        harness.run_job(job.id)
    with pytest.raises(errors.NotFoundError, match="ann/nudge"):
        harness.run_job("nudge")


def test_a_job_can_have_another_session_or_none(harness):
    assert harness.run_job(plan(harness, session=None))[1] is None
    assert harness.run_job(plan(harness, session="bob"))[1] == "bob"
    harness.session = None
    assert plan(harness, id="plain") == "plain"
    assert harness.run_job("plain")[1] is None


def test_an_id_names_one_job(harness):
    plan(harness, "any", {"a": 1, "b": np.ones(3)}, id="x", after=1)
    plan(harness, "any", {"b": np.ones(3), "a": 1}, id="x", after=2)
    assert [job.after.seconds for job in harness.jobs()] == [1]
    plan(harness, id="x", replace=True)
    for other in ({"name": "any"}, {"arguments": {"text": ""}}, {"every": 5}, {"session": None}):
        with pytest.raises(errors.ConflictError):
            plan(harness, id="x", **other)
    harness.session = "bob"
    plan(harness, id="x", arguments={"text": ""})
    listed = [(job.id, job.arguments) for job in harness.jobs()]
    assert listed == [("ann/x", {"text": "tea"}), ("bob/x", {"text": ""})]


def test_a_tool_cancels_by_either_form_of_the_id(harness):
    plan(harness, id="nudge")
    for job in ("nudge", plan(harness)):
        assert harness.call("forget", job=job) is True
    assert [job.state for job in harness.jobs()] == ["cancelled"] * 2
    harness.session = "bob"
    assert harness.call("forget", job="ann/nudge") is False


def test_an_id_loses_the_session_as_a_token_names_it():
    assert jobs.from_tool({"id": "ann/x"}, "shop/ann", "who") == {"id": "x", "identity": "who"}
    assert jobs.from_tool({"id": "/x"}, "ann", "")["id"] == "/x"


def test_async_tools_await(harness):
    assert harness.call("in_loop") == [["ann/a", "ann/b"], True, False]
    assert {job.id: job.state for job in harness.jobs()} == {
        "ann/a": "cancelled",
        "ann/b": "queued",
    }


def test_states_after_a_run(harness):
    with pytest.raises(errors.InvalidArgumentsError):
        harness.run_job(plan(harness, arguments={"text": 1}))
    harness.run_job(plan(harness, cron="0 3 * * *"))
    harness.run_job(plan(harness, "forget", {"job": "own"}, id="own", every=1))
    assert [job.state for job in harness.jobs()] == ["failed", "queued", "cancelled"]
    harness.close_session()
    assert [job.state for job in harness.jobs()] == ["failed", "cancelled", "cancelled"]


def test_a_job_can_submit_itself_again(harness):
    harness.call("again", n=0)
    assert [harness.run_job("ann/loop") for _ in range(3)] == [1, 2, 3]
    assert [job.state for job in harness.jobs()] == ["queued"]


def test_a_cache_skips_no_submission(harness):
    harness.call("cached")
    harness.call("cached")
    assert len(harness.jobs()) == 2


def test_released_code_keeps_its_own_uses_of_the_new_names():
    @tool
    def own(ctx: Context) -> list[Any]:
        ctx.submit = ctx.cancel_job = "mine"
        return [ctx.submit, ctx.host.submit(), ctx.host.cancel_job()]

    with Harness(own) as harness:
        harness.jobs = harness.run_job = []
        harness.host_tool("submit", lambda: 1)
        harness.host_tool("cancel_job", lambda: 2)
        assert harness.call("own") == ["mine", 1, 2]


def test_a_request_is_spelled_as_the_host_reads_it():
    at = dt.datetime(1970, 1, 1, 1, 0, 1, 2, ZoneInfo("Europe/Berlin"))
    options = {"id": "a", "at": at, "every": dt.timedelta(minutes=1), "timeout": np.float32(0.5)}
    options |= {"priority": "low", "metadata": MappingProxyType({"k": "v"}), "zone": None}
    job = {"tool": "t", "args": b"\x80", "priority": -1, "metadata": {"k": "v"}}
    job |= {"at_us": 1_000_002, "every_us": 60_000_000, "timeout_us": 500_000}
    request = jobs.submit_request("t", None, options)
    assert request["job"].pop("nonce")
    assert request == {"op": "submit", "id": "a", "job": job}
    assert jobs.submit_request("t", {}, {"at": jobs.EPOCH})["job"]["at_us"] == 1
    assert jobs.submit_request("t", {}, {"every": 1e-9})["job"]["every_us"] == 1


@pytest.mark.parametrize(
    ("options", "raised", "words"),
    [
        ({"month": 5}, TypeError, "as one dict"),
        ({"at": dt.datetime(2030, 1, 1)}, ValueError, "no time zone"),
        ({"at": dt.date(2030, 1, 1)}, TypeError, "datetime"),
        ({"at": jobs.EPOCH, "after": 1}, ValueError, "not both"),
        ({"every": 1, "cron": "* * * * *"}, ValueError, "not both"),
        ({"after": "10m"}, TypeError, "seconds or a timedelta"),
        ({"after": True}, TypeError, "seconds or a timedelta"),
        ({"after": -1}, ValueError, "negative"),
        ({"after": float("nan")}, ValueError, "nan"),
        ({"after": dt.timedelta.max}, ValueError, "100 years"),
        ({"every": 0}, ValueError, "pass None"),
        ({"timeout": dt.timedelta()}, ValueError, "pass None"),
        ({"session": ""}, ValueError, "pass None"),
        ({"id": ""}, ValueError, "empty"),
        ({"id": 7}, TypeError, "string"),
        ({"attempts": "3"}, TypeError, "attempts"),
        ({"priority": "urgent"}, ValueError, "low, normal or high"),
    ],
)
def test_wrong_options_are_refused(options, raised, words):
    with pytest.raises(raised, match=words):
        jobs.submit_request("t", {}, options)


def test_arguments_that_cannot_be_stored_are_refused():
    async def chunks():
        yield 1

    numbers = itertools.count()
    for stream in (numbers, iter([1]), (n for n in "a"), chunks(), io.BufferedReader(io.BytesIO())):
        with pytest.raises(errors.InvalidArgumentsError, match="stream as its input"):
            jobs.submit_request("t", {"rows": stream}, {})
    assert next(numbers) == 0
    with pytest.raises(errors.PayloadTooLargeError, match="pass its name"):
        jobs.submit_request("t", {"data": bytes(jobs.MAX_ARGUMENTS)}, {})
    with pytest.raises(TypeError, match="are a dict"):
        jobs.submit_request("t", [1], {})


@pytest.mark.parametrize(("is_final", "attempts"), [(False, 3), (True, 1)])
def test_an_idempotent_job_is_tried_again_unless_its_call_is_wrong(harness, is_final, attempts):
    job = plan(harness, "flaky", {"is_final": is_final}, attempts=3)
    for _ in range(attempts):
        with pytest.raises(errors.Error, match=r"gone|away"):
            harness.run_job(job)
    assert [(job.state, job.attempt) for job in harness.jobs()] == [("failed", attempts)]


def test_a_job_runs_after_those_that_it_needs(harness):
    good, bad = plan(harness, "again", {"n": 7}), plan(harness, "flaky", {"is_final": True})
    strict = plan(harness, "gather", {}, needs=[good, bad])
    lenient = plan(harness, "gather", {}, needs=[bad, good], any_end=True)
    with pytest.raises(errors.ConflictError, match="which is queued"):
        harness.run_job(lenient)
    harness.run_job(good)
    with pytest.raises(errors.NotFoundError):
        harness.run_job(bad)
    with pytest.raises(errors.ConflictError, match="which is failed"):
        harness.run_job(strict)
    assert harness.run_job(lenient) == [lenient, {}, [[good, "done", 7], [bad, "failed", None]]]
    assert harness.call("gather") == ["", {}, []]
    with pytest.raises(errors.NotFoundError, match="absent"):
        plan(harness, needs=["absent"])


@pytest.mark.parametrize(
    "options", [{"zone": "UTC"}, {"every": 0.5}, {"cron": " "}, {"cron": "@daily", "every": 5}]
)
def test_a_wrong_schedule_is_refused(options):
    with pytest.raises(DefinitionError, match="a schedule is"):
        tool(name="tick", **options)(lambda: None)


def test_a_scheduled_tool_requires_no_argument():
    class Nightly(Adapter):
        @tool(cron="@daily")
        def report(self, month: int) -> None: ...

    with pytest.raises(DefinitionError, match="give 'month' a default"), Harness(Nightly):
        pass


@pytest.mark.parametrize(
    ("arguments", "message", "path", "hint"),
    [
        ({}, 'the job lacks the argument "text"', "$.text", ""),
        ({"txt": "tea"}, 'the tool has no argument "txt"', "$.txt", "did you mean 'text'?"),
        ({"text": "tea", "ctx": 1}, 'the tool has no argument "ctx"', "$.ctx", None),
    ],
)
def test_a_job_with_wrong_names_is_refused_and_replaces_nothing(
    harness, arguments, message, path, hint
):
    plan(harness, id="nudge")
    with pytest.raises(errors.InvalidArgumentsError, match=message) as raised:
        plan(harness, arguments=arguments, id="nudge", replace=True)
    assert raised.value.path == path
    assert hint is None or raised.value.hint == hint
    assert [job.arguments for job in harness.jobs()] == [{"text": "tea"}]


def test_values_and_the_tools_of_other_pools_are_not_checked_at_a_submission(harness):
    plan(harness, arguments={"text": 1})
    plan(harness, arguments={}, pool="other")
    plan(harness, "elsewhere", {"any": 1})
    assert len(harness.jobs()) == 3


def test_a_job_may_use_any_name_of_a_parameter_and_further_ones_for_kwargs():
    class Open(Reminders):
        @tool
        def tag(self, user_id: Annotated[int, Field(alias="userId")], **more: int) -> None: ...

    with Harness(Open) as harness:
        for arguments in {"userId": 1}, {"user_id": 1, "other": 2}:
            assert harness.run_job(plan(harness, "tag", arguments)) is None
        with pytest.raises(errors.InvalidArgumentsError, match='lacks the argument "userId"'):
            plan(harness, "tag", {"other": 2})


def module_of(*tools):
    module = ModuleType(__name__)
    vars(module).update({t.__name__: t for t in tools})
    return module


def test_needs_reads_an_id_within_the_tools_session():
    @tool
    def part(n: int) -> int:
        return n

    @tool
    def total(ctx: Context) -> int:
        return sum(job.result for job in ctx.needed())

    @tool
    def split(ctx: Context, n: int) -> str:
        ctx.submit("part", {"n": n}, id="part")
        return ctx.submit("total", needs=["part"])

    with Harness(module_of(part, total, split)) as tools:
        tools.call("split", n=9)
        tools.session = "ann"
        job = tools.call("split", n=2)
        tools.run_job("ann/part")
        assert tools.run_job(job) == 2


@pytest.mark.parametrize("name", ["chunks", "whole"])
def test_a_jobs_result_is_refused_in_the_worker_at_its_limit(name):
    made = []

    @tool
    def chunks() -> Iterator[bytes]:
        for n in range(100):
            made.append(n)
            yield bytes(1 << 20)

    @tool
    def whole() -> bytes:
        return bytes(17 << 20)

    @tool
    def plan(ctx: Context) -> str:
        return ctx.submit(name)

    with Harness(module_of(chunks, whole, plan)) as tools:
        with pytest.raises(errors.PayloadTooLargeError, match="too large to keep"):
            tools.run_job(tools.call("plan"))
        assert len(made) <= 17
        assert len(tools.call("whole")) == 17 << 20


class Parts(Adapter):
    @tool
    def split(self, ctx: Context, parts: list[dict[str, Any]]) -> list[str]:
        try:
            return ctx.submit_many("square", iter(parts), id="part", session=None)
        except errors.Error as e:
            return e.__notes__

    @tool
    async def split_in_loop(self, ctx: Context) -> list[str]:
        with pytest.raises(RuntimeError, match=r"await ctx\.asubmit_many"):
            ctx.submit_many("square", [])
        return await ctx.asubmit_many("square", [{"n": 2}, {"n": 3}])

    @tool
    def square(self, n: int) -> int:
        return n * n


def test_many_jobs_are_stored_in_their_order_and_a_repeat_finds_them():
    with Harness(Parts, session="ann") as tools:
        for _ in range(2):
            ids = tools.call("split", parts=[{"n": n} for n in range(1002)])
            assert ids == [f"ann/part-{n}" for n in range(1002)] == [j.id for j in tools.jobs()]
        assert tools.run_job(ids[-1]) == 1001**2
        assert tools.call("split", parts=[]) == []
        assert [tools.run_job(job) for job in tools.call("split_in_loop")] == [4, 9]


def test_the_error_of_one_of_many_jobs_counts_those_that_are_stored():
    with Harness(Parts) as tools:
        [note] = tools.call("split", parts=[{"n": 1}, {"n": 2}, {"m": 3}, {"n": 4}])
        assert "its first 2 jobs" in note
        assert [job.id for job in tools.jobs()] == ["part-0", "part-1"]


def test_a_large_one_of_many_jobs_is_sent_by_itself():
    many = jobs.ManyJobs("t", [{}, {}, {"data": bytes(5 << 20)}, {}], {})
    sizes = []
    while request := many.next_request():
        sizes.append(len(request["parts"]))
        many.note({"ids": ["id"] * sizes[-1]})
    assert sizes == [2, 1, 1]
    with pytest.raises(TypeError, match="not one dict"):
        jobs.ManyJobs("t", {"n": 1}, {})


@pytest.mark.parametrize("most", [0, -1, True, 1.5, "3"])
def test_max_running_is_a_positive_number(most):
    with pytest.raises(DefinitionError, match="max_running is a number from 1"):
        tool(name="t", max_running=most)(lambda: None)


def test_a_job_waits_for_max_running_while_another_thread_runs_one():
    begun, go = threading.Event(), threading.Event()

    class Bounded(Adapter):
        @tool
        def split(self, ctx: Context) -> list[str]:
            return ctx.submit_many("work", [{}, {}])

        @tool(max_running=1)
        def work(self) -> None:
            begun.set()
            go.wait()

    with Harness(Bounded) as tools, ThreadPoolExecutor(2) as threads:
        one, other = tools.call("split")
        first = threads.submit(tools.run_job, one)
        begun.wait()
        second = threads.submit(tools.run_job, other)
        with pytest.raises(TimeoutError):
            second.result(timeout=0.05)
        states = [job.state for job in tools.jobs()]
        go.set()
        assert (first.result(), second.result(), states) == (None, None, ["running", "queued"])
