"""The adapter that the benchmark calls."""

from collections.abc import Iterator
from typing import Any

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
