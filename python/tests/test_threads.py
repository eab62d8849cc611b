"""Threads that tools start: those of ctx.thread end with their call."""

import asyncio
import hashlib
import queue
import sys
import threading
import time
import traceback
from collections.abc import Iterator

import pytest

from snakepit import Adapter, Context, current, errors, tool
from snakepit.testing import Harness


def count(into: queue.Queue) -> None:
    while True:
        current().progress(1)
        into.put(1)


def fail() -> None:
    time.sleep(0.02)  # the tool is likely to be waiting by then
    raise ValueError("no such token")


class Tools(Adapter):
    def setup(self) -> None:
        self.started = queue.Queue()

    @tool
    def tokens(self, ctx: Context, room: int) -> Iterator[int]:
        tokens = queue.Queue(room)
        self.started.put(ctx.thread(count, tokens))
        yield from iter(tokens.get, None)

    @tool
    def joins(self, ctx: Context, room: int) -> None:
        thread = ctx.thread(count, queue.Queue(room))
        self.started.put(thread)
        thread.join()

    @tool
    async def sleeps(self, ctx: Context, room: int) -> None:
        self.started.put(ctx.thread(count, queue.Queue(room)))
        await asyncio.Event().wait()

    @tool(batch=2)
    def batched(self, ctx: Context, room: list[int]) -> list[int]:
        self.started.put(ctx.thread(count, queue.Queue(room[0])))
        return queue.Queue().get()

    @tool
    def computes(self, ctx: Context, room: int) -> None:
        def forward() -> None:
            self.started.put(threading.current_thread())
            while True:
                hashlib.pbkdf2_hmac("sha256", b"", b"", 1 + room * 600_000)

        ctx.thread(forward).join()


def running_code(thread):
    """Lists the code of a thread's frames from the innermost; none if the thread has ended."""
    top = sys._current_frames().get(thread.ident)
    if top is None or thread not in threading.enumerate():  # another thread may have its ident
        return []
    return [frame.f_code for frame, _ in traceback.walk_stack(top)]


@pytest.mark.parametrize("room", [0, 1])
@pytest.mark.parametrize("name", ["tokens", "joins", "sleeps", "batched", "computes"])
def test_thread_has_ended_when_its_cancelled_call_has(name, room):
    with Harness(Tools) as tools:
        call = tools.start(name, room=room)
        thread = tools.adapter.started.get()
        call.cancel()
        with pytest.raises(errors.CallCancelledError):
            call.result()
        # One that has seen the cancel by itself may still be in the SDK's last lines.
        stack = running_code(thread)
        # As by Ctrl-C, the tool may have been interrupted with the queue's lock in its hands.
        is_locked_out = bool(stack) and stack[0].co_qualname.startswith("Condition._")
        assert is_locked_out or __file__ not in [code.co_filename for code in stack]


class SlowToFinalize:
    def __init__(self, inside):
        self.inside = inside

    def __del__(self):
        self.inside.set()
        while True:
            pass


@pytest.mark.parametrize("in_thread", [False, True])
def test_interrupt_that_a_finalizer_swallows_is_repeated(in_thread):
    inside = threading.Event()

    def work():
        SlowToFinalize(inside)
        while True:
            pass

    @tool
    def spins(ctx: Context) -> None:
        if in_thread:
            ctx.thread(work).join()
        else:
            work()

    with Harness(spins) as tools:
        call = tools.start("spins")
        inside.wait()
        call.cancel()
        with pytest.raises(errors.CallCancelledError):
            call.result()


class Failing(Adapter):
    @tool
    def waits(self, ctx: Context, n: int) -> int:
        ctx.thread(fail)
        return queue.Queue().get() + n

    @tool(cancel="cooperative")
    def cooperates(self, ctx: Context, n: int) -> Iterator[int]:
        ctx.thread(fail)
        yield queue.Queue().get() + n

    @tool(cancel="cooperative")
    async def sleeps(self, ctx: Context, n: int) -> int:
        ctx.thread(fail)
        return await asyncio.sleep(1000, n)

    @tool(batch=2)
    def batched(self, ctx: Context, n: list[int]) -> list[int]:
        ctx.thread(fail)
        return queue.Queue().get() + n

    @tool(cache=8)
    def returns_first(self, ctx: Context, n: int) -> int:
        ctx.thread(fail)
        return n


@pytest.fixture
def patient(monkeypatch):
    monkeypatch.setattr("snakepit._calls.threads._LAST_STEPS", 60)


FAILING = ["waits", "cooperates", "sleeps", "batched", "returns_first"]


@pytest.mark.usefixtures("patient")
@pytest.mark.parametrize("name", FAILING)
def test_exception_in_a_thread_fails_the_call(name):
    with Harness(Failing) as tools:
        for call in [tools.start(name, n=1) for _ in range(2)]:
            with pytest.raises(errors.Error, match="no such token"):
                call.result()


def test_blocked_thread_does_not_hold_its_call_and_stops_when_it_wakes():
    gate, threads, went_on = queue.SimpleQueue(), [], []

    @tool
    def leaves(ctx: Context) -> int:
        threads.append(ctx.thread(lambda: went_on.append(gate.get())))
        return 1

    with Harness(leaves) as tools:
        assert tools.call("leaves") == 1
    gate.put(1)
    threads[0].join()
    assert not went_on
