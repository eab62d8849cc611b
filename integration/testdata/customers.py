"""Tools that put a customer's text into each place where a host stores something of a session."""

import os

from snakepit import Context, tool


@tool
def remember(ctx: Context, text: str, times: int = 1) -> str:
    ctx.session.state["latest"] = text
    ctx.session.memory.setdefault("texts", []).append(text * times)
    return text


@tool
def recall(ctx: Context) -> int:
    return len(ctx.session.memory.get("texts", []))


@tool
def refuse(text: str) -> None:
    raise ValueError(text)


@tool
def crash() -> None:
    os._exit(3)


@tool
def ping() -> int:
    return 1
