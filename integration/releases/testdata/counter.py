"""Counts calls in a session's memory."""

import os

from snakepit import Context, tool


@tool
def count(ctx: Context) -> int:
    memory = ctx.session.memory
    memory["calls"] = memory.get("calls", 0) + 1
    return memory["calls"]


@tool
def price() -> int:
    """Returns what its hint doesn't allow."""
    return None


@tool
def crash() -> None:
    os._exit(3)
