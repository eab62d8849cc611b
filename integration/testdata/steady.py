"""Tools whose calls last while their host is upgraded, or stands behind a proxy."""

import time
from collections.abc import Iterator
from pathlib import Path

from snakepit import Context, Input, tool

HERE = Path(__file__).parent


@tool(read_only=True)
def who(ctx: Context) -> str:
    return f"{ctx.caller.name} at {ctx.caller.address}"


@tool
def nap(seconds: float) -> str:
    time.sleep(seconds)
    return "awake"


@tool
def hold(ctx: Context, name: str, state: bool = False) -> str:
    """Makes the file NAME, which fails in a second run, and waits for the file `go`."""
    if state:
        ctx.session.state["name"] = name
    try:
        (HERE / name).touch(exist_ok=False)  # the interrupt may come before this returns
        while not (HERE / "go").exists():
            time.sleep(0.01)
    finally:
        (HERE / f"{name}.ended").touch()
    return name


@tool(read_only=True)
def ticks(pause: float = 0.01, padding: int = 0) -> Iterator[str]:
    n = 0
    while not (HERE / "go").exists():
        yield f"{n} " + "x" * padding
        n += 1
        time.sleep(pause)


@tool
def measure(content: Input[bytes]) -> int:
    size = 0
    for part in content:
        (HERE / "uploading").touch()
        size += len(part)
    return size


@tool
def visit(ctx: Context) -> int:
    return ctx.session.state.modify("visits", lambda n: n + 1, 0)


@tool
def lookup(ctx: Context) -> int:
    time.sleep(0.05)
    return ctx.host.offered()


@tool
def large() -> bytes:
    time.sleep(0.15)
    return bytes(8 << 20)


@tool
def length(text: str) -> int:
    return len(text)
