"""Tools of which only some ask for the session's memory. Files beside this one pace them."""

import asyncio
import os
import threading
import time
from pathlib import Path

from snakepit import Context, Session, tool

HERE = Path(__file__).parent
kept: dict[str, object] = {}


def pause(step: str) -> None:
    """Says that a step has begun, and waits for the test to release it."""
    (HERE / f"{step}.begun").touch()
    while not (HERE / f"{step}.released").exists():
        time.sleep(0.005)


class SlowToPickle:
    def __reduce__(self) -> tuple[type, tuple[()]]:
        if (HERE / "pickle.held").exists():
            pause("pickle")
        return SlowToPickle, ()


@tool
def add(ctx: Context, item: str) -> list[str]:
    items = kept["items"] = ctx.session.memory.setdefault("items", [])
    kept["session"] = ctx.session
    items.append(item)
    return items


@tool
async def add_async(ctx: Context, item: str, seconds: float) -> None:
    items = ctx.session.memory.setdefault("items", [])
    await asyncio.sleep(seconds)
    items.append(item)


@tool
def add_in_two_steps(ctx: Context, item: str) -> None:
    items = ctx.session.memory["items"]
    items.append("half")
    pause("add")
    items[items.index("half")] = item


@tool
def add_by_global(item: str) -> None:
    kept["items"].append(item)


@tool
def add_by_kept_session(item: str) -> None:
    session = kept["session"]
    assert isinstance(session, Session)
    thread = threading.Thread(target=lambda: session.memory["items"].append(item))
    thread.start()
    thread.join()


@tool
def add_generator(ctx: Context) -> None:
    ctx.session.memory["items"].append(n for n in ())


@tool
def make_slow(ctx: Context) -> None:
    ctx.session.memory["slow"] = SlowToPickle()


@tool
def wait() -> None:
    pause("wait")


@tool
def pid() -> int:
    return os.getpid()
