"""The fast path of a real worker gives what the long way gives."""

import datetime as dt
import itertools
import os
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest
from msgspec.msgpack import Ext

from snakepit import _values
from snakepit.v1 import lane_pb2
from worker_host import LaneHost, WorkerProcess

TOOLS = """
import time
from typing import Any
from snakepit import Context, current, tool

ran, kept = [], []

@tool
def note(n: int) -> list[int]:
    ran.append(n)
    return ran[-3:]

@tool
async def note_later(n: int) -> None:
    ran.append(n)

@tool
def typed(a: int = 0, b: float = 0, c: str = "", d: bytes = b"", e: bool | None = None,
          f: list[float] = [], g: dict[str, int] = {}, h: Any = None, i: dict[int, str] = {},
          j: int | str = 0) -> str:
    return repr((a, b, c, d, e, f, g, h, i, j))

@tool
def look(ctx: Context) -> list:
    kept.append(ctx)
    s = ctx.session
    return [current() is ctx, ctx.tool, ctx.call_id, s and [s.id, s.epoch, s.home],
            dict(ctx.metadata), ctx.deadline is None, ctx.cancelled]

@tool
def use_kept() -> None:
    kept[-1].progress(1)
    kept[-1].call("late")

@tool
def give(what: str):
    if what == "exit":
        raise SystemExit(3)
    if what == "generator":
        return (n for n in range(3))
    return {"big": 2**70, "object": object(), "large": bytes(300_000)}[what]

@tool
def sleep() -> None:
    time.sleep(60)
"""
_incarnations = itertools.count(1)


@pytest.fixture(scope="module")
def worker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WorkerProcess]:
    with WorkerProcess(tmp_path_factory.mktemp("w"), TOOLS) as started:
        yield started


@pytest.fixture
def host(worker: WorkerProcess) -> Iterator[LaneHost]:
    with worker.lane(next(_incarnations)) as lane:
        yield lane


def call(tool: str, arguments: object, **fields: object) -> lane_pb2.Call:
    return lane_pb2.Call(tool=tool, payload=_values.encode(arguments), **fields)


def assert_both_ways_agree(host: LaneHost, tool: str, arguments: object, **fields: object) -> None:
    ends = []
    for host.compact in (False, True):
        ends.append(host.end(host.open(tool, arguments, **fields)))
    assert ends[0] == ends[1], arguments


def test_plain_calls_take_the_fast_path_again_after_an_error(host: LaneHost) -> None:
    host.error("give", what="exit")
    # On a busy machine any one call may be slow enough to be promoted.
    assert any(host.call("note", n=n) and host.was_compact for n in range(1000))


def test_arguments_are_read_and_refused_alike(host: LaneHost) -> None:
    values = [
        None,
        True,
        1,
        2**70,
        1.0,
        1.5,
        "1",
        "aGk=",
        "\udc80",
        b"1",
        bytearray(b"1"),
        [1],
        (1,),
    ]
    values += [{1}, {"1": 1}, {1: "1"}, {"1": "1"}, dt.date(2020, 1, 2), np.arange(2.0), np.int8(1)]
    for name, value in itertools.product("abcdefghijz", values):
        assert_both_ways_agree(host, "typed", {name: value})
    assert host.error("typed", a="\udc80").reason == "invalid_arguments"


@pytest.mark.parametrize("what", ["generator", "big", "object", "large", "exit", "a KeyError"])
def test_results_and_failures_are_alike(host: LaneHost, what: str) -> None:
    assert_both_ways_agree(host, "give", {"what": what}, id="c-1")


def test_the_context_is_alike(host: LaneHost) -> None:
    assert_both_ways_agree(host, "look", {})
    fields = {"session": "s", "epoch": 3, "away": True, "metadata": {"k": "v"}}
    assert_both_ways_agree(host, "look", {}, id="c", timeout_us=10**8, **fields)


def test_a_context_that_outlives_its_call_reaches_nobody(host: LaneHost) -> None:
    host.call("look")
    assert "the call has ended" in host.error("use_kept").message
    assert not host.reports


def test_calls_keep_their_order_around_one_that_takes_the_long_way(host: LaneHost) -> None:
    tools = ["note", "note_later", "note"]
    numbers = host.open_together(*(call(tool, {"n": n}) for n, tool in enumerate(tools)))
    assert _values.decode(host.end(numbers[-1]).payload) == [0, 1, 2]


def test_waiting_calls_can_be_cancelled_and_meet_their_deadline(host: LaneHost) -> None:
    running, late, unwanted, last = host.open_together(
        call("sleep", {}),
        call("note", {"n": -1}, timeout_us=100_000),
        call("note", {"n": -1}),
        call("note", {"n": 7}),
    )
    error = host.end(late).error
    assert (error.reason, error.may_have_run) == ("deadline", False)
    host.cancel(unwanted)
    assert not host.end(unwanted).error.may_have_run
    host.cancel(running)
    assert host.end(running).error.reason == "cancelled"
    assert -1 not in _values.decode(host.end(last).payload)


def test_a_waiting_call_is_fenced_by_one_behind_it(host: LaneHost) -> None:
    old, new = host.open_together(*(call("note", {"n": n}, session="f", epoch=n) for n in (1, 2)))
    assert host.end(old).error.reason == "fenced"
    assert not host.end(new).HasField("error")


def test_a_call_that_cannot_be_claimed_never_runs(host: LaneHost) -> None:
    assert host.end(host.open("note", {"n": -2}, revocable=True)).revoked
    assert -2 not in host.call("note", n=0)


FIELDS = ["note", b"\x80", 0, "", False, False]


@pytest.mark.parametrize(
    "frame",
    [
        None,
        [1, 0, []],
        [2, 65, [FIELDS]],
        [1, 1 << 40, [FIELDS]],
        [1, 65, [FIELDS[:2]]],
        [1, 65, [[*FIELDS, "s" * 257]]],
    ],
)
def test_a_wrong_compact_frame_ends_the_lane_alone(
    worker: WorkerProcess, host: LaneHost, frame: object
) -> None:
    host.send_compact(_values.encode(frame))
    assert host.has_ended()
    assert worker.call("note", n=5)[-1] == 5


@pytest.mark.parametrize("size", [0, 65_535, 65_536, 65_544, 200_000])
def test_parts_are_the_encoding(size: int) -> None:
    numbers = np.arange(size // 8 * 2, dtype=">f8")
    for value in (
        bytes(size),
        numbers[::2],
        numbers.reshape(2, size // 8).T,
        numbers.astype("M8[s]"),
    ):
        assert _values.joined(_values.encode_parts(value, True, True)) == _values.encode(value)


@pytest.mark.parametrize("name", ["/dev/null", "snakepit-buffer-" + "A" * 26])
def test_a_reference_to_a_file_that_is_no_buffer_is_refused(tmp_path: Path, name: str) -> None:
    (tmp_path / "own").write_text("not for callers")
    with (tmp_path / "own").open() as file:
        reference = _values.encode([os.getpid(), file.fileno(), name, 16, "|u1", [15]])
        with pytest.raises(_values.DecodeError, match="was released"):
            _values.decode(_values.encode(Ext(22, reference)))
