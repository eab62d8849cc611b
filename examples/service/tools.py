"""An upload, a stream and long work. fastapi_twin.py is the same service for FastAPI."""

import time
from collections.abc import Iterator

from snakepit import Context, File, tool


@tool
def measure(ctx: Context, file: File) -> str:
    """Says who has sent which file."""
    return f"{ctx.caller.name} sent {file.name} with {len(file.content)} bytes"


@tool(read_only=True)
def count(to: int) -> Iterator[int]:
    """Counts from 1."""
    yield from range(1, to + 1)


@tool
def train(seconds: float) -> str:
    """Takes its time."""
    time.sleep(seconds)
    return "trained"
