"""Stored jobs from both clients and from tools, by the socket and by the HTTP port."""

import asyncio
import datetime as dt
import uuid
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import numpy as np
import pandas as pd
import pytest
from hosts import Host, until
from snakepit import AsyncClient, Client, errors
from snakepit.client import Progress

HOUR = dt.timedelta(hours=1)


@dataclass
class Point:
    x: int


@pytest.fixture(params=["socket", "url"])
def door(request, host, token):
    if request.param == "socket":
        return {"address": host.socket, "timeout": 60}
    return {"address": f"http://{host.http}", "token": token, "timeout": 60}


@pytest.fixture
def client(door):
    with Client(**door) as made:
        yield made


@pytest.fixture
def name():
    return uuid.uuid4().hex


def test_a_job_gives_its_result(client):
    job = client.submit("add", {"a": 1, "b": 2})
    assert job.result() == client.result(job.id) == client.job(job.id).result() == 3
    job.refresh()
    assert (job.state, job.tool, job.due, job.error) == ("done", "add", None, None)
    assert job.created <= job.ended
    assert client.submit("count", {"to": 3}).result() == [0, 1, 2]
    assert client.using(returns=Point).submit("echo", {"value": Point(1)}).result() == Point(1)
    frame = pd.DataFrame({"a": np.arange(3)})
    assert client.submit("echo", {"value": frame}).result().equals(frame)


def test_a_job_waits_for_its_time(client):
    at = dt.datetime.now(dt.timezone(HOUR)) + HOUR
    job = client.submit("add", {"a": 1, "b": 2}, at=at)
    assert (job.state, job.due) == ("queued", at)
    with pytest.raises(errors.DeadlineError):
        job.result(timeout=0.05)
    job.cancel()
    assert job.state == "cancelled"
    with pytest.raises(errors.CallCancelledError):
        job.result()
    job.retry()
    assert job.result(timeout=HOUR) == 3
    with pytest.raises(errors.ConflictError):
        job.retry()


def test_a_job_repeats(client):
    nightly = client.submit("files", cron="0 3 * * *", zone="Asia/Tokyo")
    assert (nightly.cron, nightly.zone, nightly.due.hour) == ("0 3 * * *", "Asia/Tokyo", 18)
    hourly = client.submit("add", {"a": 1, "b": 2}, every=HOUR)
    assert hourly.result() == 3
    hourly.refresh()
    assert (hourly.state, hourly.every) == ("queued", HOUR)
    nightly.cancel()
    hourly.cancel()


def test_an_id_names_one_job(client, name):
    first = client.submit("echo", {"value": 1}, id=name, after=HOUR)
    again = client.using(call_id=name).submit("echo", {"value": 1}, after=HOUR)
    assert (again.id, again.due) == (name, first.due)
    with pytest.raises(errors.ConflictError):
        client.submit("echo", {"value": 2}, id=name)
    assert client.submit("echo", {"value": 2}, id=name, replace=True).result() == 2


def test_a_job_is_not_taken_for_a_call_with_its_id(client, name):
    client.using(call_id=name).call("echo", value="call")
    assert client.submit("echo", {"value": "job"}, id=name).result() == "job"


def test_a_running_job_shows_its_progress(client, log):
    reports = []
    job = client.using(on_progress=reports.append).submit("count", {"to": 3, "log": log})
    with ThreadPoolExecutor() as pool:
        result = pool.submit(job.result, 60)
        until(lambda: reports and client.job(job.id).progress)
        job.refresh()
        log.open_gate()
    assert (job.state, job.progress) == ("running", Progress(0, 3, "counting"))
    assert (result.result(), reports[0]) == ([0, 1, 2], job.progress)


def test_a_failed_job_has_its_error(client):
    job = client.submit("evaluate", {"code": "1 / 0"})
    with pytest.raises(errors.ToolFailedError) as e:
        job.result()
    assert e.value.raised(ZeroDivisionError)
    job.refresh()
    assert (job.state, type(job.error)) == ("failed", errors.ToolFailedError)


def test_wrong_jobs_are_refused(client, name):
    in_session = client.using(session=name)
    with pytest.raises(errors.ToolNotFoundError):
        in_session.submit("ad")
    with pytest.raises(errors.InvalidArgumentsError, match="cron"):
        in_session.submit("files", cron="at night")
    with pytest.raises(errors.InvalidArgumentsError, match="stream"):
        in_session.submit("size", {"blocks": iter([b"x"])})
    with pytest.raises(errors.InvalidArgumentsError):
        in_session.submit("size", {"blocks": [b"x"]})
    with pytest.raises(errors.InvalidArgumentsError, match="local session"):
        in_session.using(availability="local").submit("visits")
    with pytest.raises(errors.NotFoundError):
        client.job(name)
    assert list(in_session.jobs()) == []


def test_jobs_of_a_session_are_listed_page_by_page(client, name):
    with client.session(name) as chat:
        assert [chat.call("visits"), chat.submit("visits").result()] == [1, 2]
        later = [chat.submit("visits", after=600 + n).id for n in range(101)]
        assert chat.submit("whoami", session=None).result()[1] == ""
        assert [job.id for job in chat.jobs(state="queued")] == later
        assert [job.session for job in client.jobs(session=name, state="done")] == [name]
    until(lambda: not list(client.jobs(session=name, state="queued")))


def test_a_tool_submits_for_its_session_and_caller(client, name):
    chat = client.using(session=name)
    me = chat.call("whoami")
    assert client.job(chat.call("plan_in_loop", name="whoami")).result() == me
    alone = chat.call("plan", name="whoami", arguments={}, options={"session": None})
    assert client.job(alone).result() == [me[0], ""]
    assert client.job(client.call("plan_in_loop", name="whoami")).result() == [me[0], ""]


def test_a_tool_replaces_and_cancels_its_job(client, name):
    chat = client.using(session=name)
    options = {"id": "nudge", "after": 600, "replace": True}
    for form in ("nudge", f"{name}/nudge"):
        ids = {
            chat.call("plan", name="echo", arguments={"value": n}, options=options) for n in "ab"
        }
        assert ids == {f"{name}/nudge"}
        [job] = chat.jobs(state="queued")
        assert client.using(session=f"{name}-2").call("forget", job=form) is False
        assert chat.call("forget", job=form) is True
        job.refresh()
        assert job.state == "cancelled"


def test_the_async_client_has_the_same_methods(door, name):
    async def main():
        async with AsyncClient(**door) as client, client.session(name) as chat:
            job = await chat.submit("visits", after=HOUR)
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(job.result(), 0.1)
            assert [listed.id async for listed in chat.jobs(state="queued")] == [job.id]
            await job.cancel()
            await job.retry()
            assert await (await client.job(job.id)).result() == await client.result(job.id) == 1
            await job.refresh()
            assert job.state == "done"

    asyncio.run(main())


def test_only_the_jobs_own_deadline_ends_a_wait_without_a_timeout():
    with Host(call_timeout="200ms") as host, Client(host.socket) as client:
        # The first job makes the store, which may take longer than call_timeout.
        client.using(timeout=60).submit("nap", {"seconds": 0})
        assert client.submit("nap", {"seconds": 0.5}, after=0.5).result() is None
        for plan in ({}, {"every": HOUR}):
            job = client.submit("nap", {"seconds": 60}, timeout=0.5, **plan)
            with pytest.raises(errors.DeadlineError):
                job.result()
            job.refresh()
            assert isinstance(job.error, errors.DeadlineError)
        of_a_wait_in_the_tool = "DeadlineError(where=Where(tool='snakepit.result'))"
        with pytest.raises(errors.DeadlineError):
            client.submit("evaluate", {"code": of_a_wait_in_the_tool}).result()


def test_a_job_has_a_record_and_can_wait_for_others(client, name):
    first = client.submit("add", {"a": 1, "b": 2}, id=f"{name}-1", after=HOUR)
    last = client.submit("add", {"a": 3, "b": 4}, id=f"{name}-2", needs=[first])
    last.cancel(with_needs=True)
    assert [job.state for job in client.jobs(prefix=name)] == ["cancelled"] * 2
    assert client.retry_jobs(prefix=name, state="cancelled", since=first.created) == 2
    assert last.result() == 7
    record = last.record()
    assert (record.arguments, record.result, record.needs) == ({"a": 3, "b": 4}, 7, [first.id])
    assert [attempt.error for attempt in record.attempts] == [None]
    with pytest.raises(ValueError, match="leave it out"):
        client.cancel_jobs(prefix="", state="queued")
