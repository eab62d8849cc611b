"""The adapter that the benchmark calls."""

import time
from collections.abc import Iterator
from typing import Any

import snakepit
from snakepit import Context, tool


@tool
def echo(data: bytes) -> bytes:
    return data


@tool
async def echo_async(data: bytes) -> bytes:
    return data


@tool
def echo_text(data: str) -> str:
    return data


@tool
def sdk_file() -> str:
    return snakepit.__file__


@tool
def count(ctx: Context) -> int:
    n = ctx.session.state.get("n", 0) + 1
    ctx.session.state["n"] = n
    return n


@tool
def write(ctx: Context, data: str) -> str:
    ctx.session.state["last"] = data
    return data


@tool
def keep(ctx: Context, data: str) -> str:
    ctx.session.memory["last"] = data
    return data


@tool
def echo_array(data: Any) -> Any:
    return data


@tool(in_place=True)
def echo_in_place(data: memoryview) -> memoryview:
    return data


@tool(in_place=True)
def echo_array_in_place(data: Any) -> Any:
    return data


@tool
def size(data: Any) -> int:
    return data.nbytes


@tool
def repeat(data: bytes, times: int) -> Iterator[bytes]:
    for _ in range(times):
        yield data


@tool
def repeat_text(data: str) -> Iterator[str]:
    for _ in range(200):  # as doorChunks in doors.go
        yield data


@tool
def sleep(ctx: Context, seconds: float) -> None:
    time.sleep(seconds)
    _count_in_memory(ctx)


@tool
def compute(ctx: Context, seconds: float) -> None:
    """Goes by the clock, so that the workers are as busy on a slow machine as on a fast one."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        sum(range(1000))
    _count_in_memory(ctx)


def _count_in_memory(ctx: Context) -> None:
    if ctx.session is not None:
        ctx.session.memory["calls"] = ctx.session.memory.get("calls", 0) + 1
