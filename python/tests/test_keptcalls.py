"""The bounds of what a worker keeps for its next host. The integration tests resume real calls."""

import time

import pytest

from snakepit._calls.keptcalls import MAX_RECORDS, KeptCalls
from snakepit._lane.compact import CompactCall
from snakepit._sessions.memory.stay import Stay
from snakepit.v1 import lane_pb2, worker_pb2

RESUMING = worker_pb2.WorkerSettings(resume_calls=True, result_ttl={"seconds": 600})
DAY = 24 * 3600


def add(kept, name, size=1, keep=lane_pb2.KEEP_RESUMABLE, session=""):
    asked = CompactCall("t", b"", 0, name, tables=False, revocable=False, keep=keep)
    asked.session = session
    kept.add_result(asked, b"x" * size)


@pytest.mark.parametrize(("size", "most"), [(1, MAX_RECORDS), (1 << 20, 9)])
def test_results_are_bounded_and_the_horizon_says_when_one_was_dropped(size, most):
    kept = KeptCalls({})
    kept.attach(RESUMING)
    add(kept, "of the first host")
    add(kept, "named", keep=lane_pb2.KEEP_NAMED)
    assert kept.attach(RESUMING).horizon.seconds > DAY
    for i in range(10 * most):
        add(kept, str(i), size)
    listed = kept.attach(RESUMING)
    latest = {str(i) for i in range(9 * most, 10 * most)}
    assert {c.id for c in listed.calls} == {"of the first host", "named", *latest}
    assert listed.horizon.seconds < DAY


def test_nothing_is_known_of_the_time_under_a_host_that_resumes_no_calls():
    kept = KeptCalls({})
    kept.attach(RESUMING)
    add(kept, "a")
    assert kept.attach(worker_pb2.WorkerSettings()) is None
    listed = kept.attach(RESUMING)
    assert (len(listed.calls), listed.horizon.seconds) == (0, 0)


@pytest.mark.parametrize("declared", [False, True])
def test_next_host_learns_whether_a_result_has_only_declared_fields(declared):
    kept = KeptCalls({})
    kept.attach(RESUMING)
    asked = CompactCall("t", b"", 0, "a", tables=False, revocable=False, keep=lane_pb2.KEEP_NAMED)
    asked.declared = declared
    kept.add_result(asked, b"x")
    (listed,) = kept.attach(RESUMING).calls
    assert (listed.HasField("declared"), listed.declared) == (True, declared)


def test_id_that_has_run_twice_is_listed_once():
    kept = KeptCalls({})
    kept.attach(RESUMING)
    add(kept, "a")
    add(kept, "a")
    assert [c.id for c in kept.attach(RESUMING).calls] == ["a"]


def test_call_is_listed_with_the_dict_that_may_alone_have_its_changes():
    stays = {"ann": Stay(1), "bob": Stay(2), "eve": Stay(3)}
    kept = KeptCalls(stays)
    kept.attach(RESUMING)
    for session in *stays, "plain":
        add(kept, session, keep=lane_pb2.KEEP_NAMED, session=session)
    add(kept, "unnamed", session="ann")
    stays["bob"].stored_until = stays["eve"].stored_until = time.monotonic()
    add(kept, "unstored", session="bob")
    for session in "ann", "eve":
        kept.note_dropped(session, stays.pop(session))
    stays["ann"] = Stay(4)
    add(kept, "later", session="ann")
    listed = {call.id: call.stay for call in kept.attach(RESUMING).calls if call.stay}
    assert listed == {"ann": 1, "unnamed": 1, "unstored": 2, "later": 4}
