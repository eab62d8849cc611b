"""The tools that this folder's tests call. They note their runs in files."""

import asyncio
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import snakepit
from snakepit import Context, File, Input, errors, tool


def note(log: str, word: str) -> None:
    with open(log, "a") as file:
        print(word, file=file)


def wait_for_gate(log: str) -> None:
    try:
        note(log, "began")  # the cancel that this word brings may come before note has returned
        while not Path(f"{log}.go").exists():
            time.sleep(0.01)
    except snakepit.Cancelled:
        note(log, "stopped")
        raise


@tool
def echo(value: Any) -> Any:
    return value


@tool
def add(a: int, b: int) -> int:
    return a + b


@tool
def mark(log: str, word: str) -> str:
    note(log, word)
    return word


@tool
def held(log: str) -> str:
    wait_for_gate(log)
    return "done"


@tool
def count(ctx: Context, to: int, log: str = "") -> Iterator[int]:
    ctx.progress(0, to, "counting")
    for n in range(to):
        if log and n == 2:
            wait_for_gate(log)
        yield n


@tool
def size(blocks: Input[bytes], log: str = "") -> int:
    total, end = 0, "cut"
    try:
        for block in blocks:
            total += len(block)
            if log:
                note(log, "block")
        end = "whole"
    finally:
        if log:
            note(log, end)
    return total


@tool
def doubled(numbers: Input[int], **_: object) -> Iterator[int]:
    for n in numbers:
        yield 2 * n


@tool
def visits(ctx: Context) -> int:
    ctx.session.state["n"] = ctx.session.state.get("n", 0) + 1
    return ctx.session.state["n"]


@tool
def files() -> list[File]:
    return [File("a.csv", b"1,2")]


@tool
async def nap(seconds: float) -> None:
    await asyncio.sleep(seconds)


@tool
async def relay(address: str) -> int:
    async with snakepit.AsyncClient(address) as client:
        return await client.call("add", a=1, b=2)


@tool
def evaluate(code: str, log: str = "") -> Any:
    """Returns the value of a test's expression, or raises it."""
    if log:
        note(log, "ran")
    modules = {name: __import__(name) for name in ("fastapi", "pydantic") if name in code}
    value = eval(code, vars(errors) | modules)
    if isinstance(value, Exception):
        raise value
    return value


@tool
def plan(ctx: Context, name: str, arguments: dict[str, Any], options: dict[str, Any]) -> str:
    return ctx.submit(name, arguments, **options)


@tool
async def plan_in_loop(ctx: Context, name: str) -> str:
    return await ctx.asubmit(name)


@tool
def forget(ctx: Context, job: str) -> bool:
    return ctx.cancel_job(job)


@tool
def whoami(ctx: Context) -> list[str]:
    return [ctx.caller.id, ctx.session.id if ctx.session else ""]
