"""Sessions that keep a list and an array in their memory."""

import asyncio
import contextlib
import os
import threading
import time
from pathlib import Path

import numpy as np
from snakepit import Adapter, Context, tool


def told(ctx):
    memory, loss = ctx.session.memory, ctx.session.take_loss()
    return {
        "pid": os.getpid(),
        "entries": memory.get("entries", []),
        "sum": int(memory["array"].sum()) if "array" in memory else 0,
        "loss": loss
        and {
            "calls": loss.calls,
            "is_exact": loss.is_exact,
            "state_is_newer": loss.state_is_newer,
            "keys": list(loss.keys),
        },
    }


def note(ctx, entry):
    memory = ctx.session.memory
    memory.setdefault("entries", []).append(entry)
    if "array" not in memory:
        memory["array"] = np.zeros(20_000, dtype=np.int64)
    memory["array"][entry % 20_000] += entry
    return len(memory["entries"])


def wait_for(begun, until):
    with Path(begun).open("a") as marks:
        marks.write(".")
    while not Path(until).exists():
        time.sleep(0.005)


class SlowToLoad:
    def __init__(self, *files):
        self.files = files

    def __reduce__(self):
        return wait_for, self.files


class SlowToSave(SlowToLoad):
    def __reduce__(self):
        wait_for(*self.files)
        return tuple, ()


class Diary(Adapter):
    @tool
    def add(self, ctx: Context, entry: int) -> int:
        return note(ctx, entry)

    @tool
    async def add_later(self, ctx: Context, entry: int) -> int:
        await asyncio.sleep(0)
        return note(ctx, entry)

    @tool
    def add_twice(self, ctx: Context, entry: int) -> int:
        """Leaves an odd number of entries only while it runs."""
        note(ctx, entry)
        time.sleep(0.002)
        return note(ctx, entry)

    @tool
    def add_with_state(self, ctx: Context, entry: int) -> int:
        ctx.session.state["last"] = entry
        return note(ctx, entry)

    @tool
    def add_and_wait(self, ctx: Context, entry: int, begun: str, until: str) -> None:
        ctx.session.state["last"] = entry
        note(ctx, entry)
        wait_for(begun, until)

    @tool
    def add_slowly(self, ctx: Context, entry: int, begun: str) -> None:
        note(ctx, entry)
        Path(begun).touch()
        time.sleep(2)

    @tool
    def read(self, ctx: Context) -> dict:
        return told(ctx)

    @tool
    def fill(self, ctx: Context, size: int) -> None:
        ctx.session.memory["filling"] = np.frombuffer(bytearray(os.urandom(size)), dtype=np.uint8)

    @tool
    def begin_with(self, ctx: Context, size: int) -> None:
        self.fill(ctx, size)
        ctx.session.memory.update(entries=[], array=np.zeros(20_000, dtype=np.int64))

    @tool
    def fill_with_text(self, ctx: Context, size: int) -> None:
        ctx.session.memory.update(entries=[size], text="x" * size)

    @tool
    def hide_lock(self, ctx: Context) -> None:
        ctx.session.memory.setdefault("box", []).append(threading.Lock())

    @tool
    def hide_lock_and_raise(self, ctx: Context) -> None:
        self.hide_lock(ctx)
        raise ValueError("wrong PIN")

    @tool
    def remove(self, ctx: Context, key: str) -> None:
        del ctx.session.memory[key]

    @tool
    def ignore_cancel(self, begun: str, until: str) -> None:
        while not Path(until).exists():
            with contextlib.suppress(BaseException):
                wait_for(begun, until)

    @tool
    def wait(self, begun: str, until: str) -> None:
        wait_for(begun, until)

    @tool
    def keep_slow(self, ctx: Context, begun: str, until: str) -> None:
        ctx.session.memory.setdefault("slow", []).append(SlowToLoad(begun, until))

    @tool
    def add_slow_to_save(self, ctx: Context, entry: int, begun: str, until: str) -> int:
        ctx.session.memory.setdefault("box", []).append(SlowToSave(begun, until))
        return note(ctx, entry)
