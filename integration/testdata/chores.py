"""Tools for stored jobs, as the doors show them."""

import time
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from pathlib import Path

from snakepit import Context, tool


@dataclass
class Name:
    first: str


@dataclass
class Account(Name):
    password: str


@tool
def describe(ctx: Context, code: str, n: int = 0, data: bytes = b"") -> str:
    return f"{code!r} {n!r} {data!r} {ctx.session.id if ctx.session else None}"


@tool
def user() -> Name:
    return Account("Ann", "secret")


@tool
def count(to: int) -> Iterator[int]:
    yield from range(to)


@tool
def need(path: str) -> str:
    """Fails until the file is there."""
    if not Path(path).exists():
        raise ValueError("<b>missing</b>")
    return "found"


@tool
def wait(ctx: Context) -> None:
    ctx.progress(3, 10, "<i>pages</i>")
    time.sleep(600)


@tool
def until(ctx: Context, path: str) -> str:
    ctx.progress(1, 2, "waiting")
    while not Path(path).exists():
        time.sleep(0.01)
    return "found"


@tool
def chain(ctx: Context, step: int) -> None:
    """Each job submits the next one of its session."""
    ctx.session.memory["step"] = step
    ctx.submit("chain", {"step": step + 1}, id=f"step-{step + 1}")


@tool
def last_step(ctx: Context) -> int:
    return ctx.session.memory.get("step", 0)


@tool(idempotent=True)
def flaky(path: str) -> Iterator[str]:
    """The first attempt fails once the file is there."""
    if Path(path).exists():
        yield from ("second", "end")
        return
    yield "first"
    while not Path(path).exists():
        time.sleep(0.01)
    raise ValueError("once")


@tool
def doomed() -> Iterator[int]:
    yield from (1, 2)
    raise ValueError("always")


@tool(idempotent=True)
def once(path: str) -> Iterator[str]:
    """Only the first run works."""
    if Path(path).exists():
        yield "later"
        raise ValueError("again")
    Path(path).touch()
    yield from "ab"


@tool
async def count_async(to: int) -> AsyncIterator[int]:
    for n in range(to):
        yield n


@tool(batch=2)
def count_in_batch(to: list[int]) -> Iterator[list[int]]:
    for n in range(max(to)):
        yield [n] * len(to)
