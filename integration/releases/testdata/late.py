"""Uses what a worker imports at its first use. It runs with the SDK of every release."""

import os

import snakepit
from snakepit import Context, tool


@tool
def pid() -> int:
    return os.getpid()


@tool
def note(ctx: Context, word: str) -> str:
    ctx.session.state["words"] = ctx.session.state.get("words", "") + word
    return ctx.session.state["words"]


@tool
def remember(ctx: Context, word: str) -> str:
    ctx.session.memory.setdefault("words", []).append(lambda: word)
    return "".join(said() for said in ctx.session.memory["words"])


@tool
def programs(ctx: Context) -> str:
    (ctx.tempdir / "text").write_text("a")
    first = ctx.run(["cat", ctx.tempdir / "text"], capture_output=True, text=True).stdout
    snakepit.telemetry.counter("programs").add(1)
    return first + snakepit.subprocess.run(["printf", "b"], capture_output=True, text=True).stdout
