"""Threads that tools start: those of ctx.thread end with their call, and others are reported."""

import asyncio
import contextlib
import hashlib
import queue
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.pool import ThreadPool

import pytest

from snakepit import Adapter, Context, current, errors, tool
from snakepit._calls import strays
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
        stack = [frame.f_code for frame in strays._stack(thread)]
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


def test_only_a_working_thread_of_the_cancelled_call_is_reported(caplog, monkeypatch):
    monkeypatch.setattr(strays, "_PAUSE", 0.01)
    monkeypatch.setattr(strays, "_reported", {})
    over, begun, pool = threading.Event(), threading.Event(), ThreadPoolExecutor(1)

    def generate() -> None:
        while not over.is_set():
            time.sleep(0.005)

    def monitor() -> None:
        over.wait()

    @tool
    def leaky(name: str) -> None:
        pool.submit(int).result()
        threading.Thread(target=monitor).start()
        starter = threading.Thread(target=threading.Thread(target=generate, name=name).start)
        starter.start()
        starter.join()
        if name == "left":
            [left] = [t for t in threading.enumerate() if t.name == name]
            begun.set()
            while not over.is_set():
                left.join(0.01)

    try:
        with pool, Harness(leaky) as tools:
            tools.call("leaky", name="meant to stay")
            call = tools.start("leaky", name="left")
            begun.wait()
            call.cancel()
            with pytest.raises(errors.CallCancelledError):
                call.result()
            for sampler in [t for t in threading.enumerate() if t.name == "strays"]:
                sampler.join()
    finally:
        over.set()
    (record,) = caplog.records
    assert record.levelname == "ERROR"
    assert "but 1 of the threads" in record.message
    assert f"'left' at {__file__}" in record.message


@pytest.mark.parametrize("name", ["submits", "awaits", "splits", "maps"])
def test_job_on_a_thread_of_an_earlier_call_is_reported(name, caplog, monkeypatch):
    monkeypatch.setattr(strays, "_PAUSE", 0.01)
    monkeypatch.setattr(strays, "_reported", {})
    over, begun, pool = threading.Event(), threading.Barrier(2), ThreadPoolExecutor(1)
    pool.submit(int).result()

    def generate() -> None:
        begun.wait()
        while not over.is_set():
            time.sleep(0.005)

    class Jobs(Adapter):
        @tool
        def submits(self) -> None:
            pool.submit(generate)
            submitted.set()
            while not over.wait(0.005):
                pass

        @tool
        def splits(self) -> None:
            pool.submit(begun.wait)
            parts = [pool.submit(lambda: over.is_set() or time.sleep(0.05)) for _ in range(999)]
            submitted.set()
            while not parts[-1].done():
                time.sleep(0.005)

        @tool
        def maps(self) -> None:
            older.apply_async(generate)
            submitted.set()
            while not over.wait(0.005):
                pass

        @tool
        async def awaits(self) -> None:
            job = asyncio.get_running_loop().run_in_executor(pool, generate)
            submitted.set()
            await job

    submitted = threading.Event()
    with pool, ThreadPool(1) as older, Harness(Jobs) as tools, contextlib.ExitStack() as last:
        last.callback(over.set)
        call = tools.start(name)
        begun.wait()
        submitted.wait()
        call.cancel()
        with pytest.raises(errors.CallCancelledError):
            call.result()
        for sampler in [t for t in threading.enumerate() if t.name == "strays"]:
            sampler.join()
    assert f"a call of {name} was cancelled, but 1 of the threads" in caplog.text
