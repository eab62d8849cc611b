"""A job that does nothing, and sessions with a small state."""

from snakepit import Context, tool


@tool
def echo(text: str) -> str:
    return text


@tool
def touch(ctx: Context) -> None:
    ctx.session.state["order"] = {"item": "cake", "cents": 100}
