"""Tools that take long, and count their own runs."""

import os
import time
from collections.abc import Iterator
from pathlib import Path

from snakepit import Context, errors, tool


def begin(runs, name):
    with Path(runs).open("a") as f:
        f.write(name + "\n")


@tool
def work(runs: str, name: str, seconds: float = 0.0) -> dict[str, object]:
    begin(runs, name)
    time.sleep(seconds)
    return {"name": name, "ended": time.time()}


@tool
def count(runs: str, name: str, seconds: float, n: int) -> Iterator[dict[str, object]]:
    begin(runs, name)
    for i in range(n):
        time.sleep(seconds / n)
        yield {"name": name, "i": i, "ended": time.time()}


@tool
def gated(ctx: Context, runs: str, name: str, size: int = 0) -> str:
    """Waits for a file, and then uses its session's state."""
    try:
        begin(runs, name)  # the interrupt may come before this returns
        while not Path(runs + ".open").exists():
            ctx.progress(time.time(), 0, "waiting")
            time.sleep(0.01)
        if ctx.session:
            ctx.session.state["name"] = name
    finally:
        begin(runs, name + "-ended")
    return f"{name} {os.getpid()}" + "." * size


@tool
def regret(runs: str, name: str) -> None:
    begin(runs, name)
    raise errors.InvalidArgumentsError(name)


@tool(idempotent=True)
def pids(runs: str, name: str) -> Iterator[int]:
    begin(runs, name)
    yield os.getpid()
    while not Path(runs + ".open").exists():
        time.sleep(0.01)
    yield os.getpid()


@tool
def asks(ctx: Context, runs: str, name: str) -> None:
    """Waits for a host tool, and notes each class by which it can catch that tool's error."""
    try:
        ctx.host.hold()
    except errors.Error as e:
        for kind in (errors.UnavailableError, errors.CallCancelledError):
            if isinstance(e, kind):
                begin(runs, f"{name}-{kind.__name__}")
        raise
