"""Tools of every shape, for the clients of HTTP and MCP."""

import os
import struct
import time
import zlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path
from typing import Literal, NamedTuple

from snakepit import Context, tool


@dataclass
class Tree:
    name: str
    children: list["Tree"] = field(default_factory=list)


class Point(NamedTuple):
    x: int
    y: int


@dataclass
class Odd:
    by_number: dict[int, str]
    span: timedelta
    when: datetime
    point: Point
    ratio: float
    z: complex
    raw: bytes


@tool(idempotent=True)
def add(a: int, b: int = 1) -> int:
    """Adds two numbers. <img src=x onerror=alert(1)>"""
    return a + b


@tool
def grow(tree: Tree) -> Tree:
    return Tree("root", [tree])


@tool
def odd(value: Odd | None = None) -> Odd:
    """Gives what JSON has no types for."""
    when = datetime.fromisoformat("2020-01-02T03:04:05")
    return value or Odd({1: "a"}, timedelta(0, 90), when, Point(1, 2), float("nan"), 1 + 2j, b"\0")


@tool
def count(ctx: Context, n: int, fail: bool = False) -> Iterator[str]:
    for i in range(n):
        ctx.progress(i + 1, n, "counting")
        yield f"line {i}\n\nevent: done"
    if fail:
        raise ValueError("enough")


@tool
def picture(size: int = 256, colour: Literal["green", "blue"] = "green") -> bytes:
    """Draws a pattern, as a PNG.

    Args:
        size: its width and height in pixels.
        colour: the one that there is most of.
    """

    def part(data):
        return struct.pack(">I", len(data) - 4) + data + struct.pack(">I", zlib.crc32(data))

    def pixel(v):
        return bytes([v // 3, v, 110] if colour == "green" else [v // 3, 110, v])

    rows = (b"\0" + b"".join(pixel((x ^ y) % 256) for x in range(size)) for y in range(size))
    head = part(b"IHDR" + struct.pack(">IIBBBBB", size, size, 8, 2, 0, 0, 0))
    pixels = part(b"IDAT" + zlib.compress(b"".join(rows)))
    return b"\x89PNG\r\n\x1a\n" + head + pixels + part(b"IEND")


@tool
def file(text: str, times: int = 1) -> bytes:
    return text.encode() * times


@tool
def visit(ctx: Context) -> int:
    """Counts the calls of a session."""
    visits = ctx.session.state.get("visits", 0) + 1
    ctx.session.state["visits"] = visits
    return visits


@tool
def wait(ctx: Context, path: str) -> None:
    """Has a file for as long as it runs."""
    try:
        Path(path).touch()
        ctx.progress(0, 1, "waiting")
        time.sleep(600)
    finally:
        Path(path).unlink()


@tool
def crash() -> None:
    os.abort()
