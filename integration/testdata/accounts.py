"""Sessions with a note each, and a call of a host tool."""

from snakepit import Context, tool


@tool
def note(ctx: Context, text: str = "") -> str:
    if text:
        ctx.session.state["note"] = text
    return ctx.session.state.get("note", "")


@tool
def echo(text: str) -> str:
    return text


@tool
def fail() -> None:
    raise ValueError("the card is 4111")
