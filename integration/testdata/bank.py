"""Sessions with a note each, and tools for jobs."""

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
def cancel(ctx: Context, job: str) -> None:
    ctx.cancel_job(job)


@tool
def fail() -> None:
    raise ValueError("the card is 4111")
