"""Jobs and schedules, as the web page shows them."""

import logging
import time
from pathlib import Path

from snakepit import Context, errors, tool

log = logging.getLogger("lastnight")


@tool(idempotent=True)
def load(path: str, number: int = 0) -> dict[str, object]:
    log.warning("loading <b>%s</b>", Path(path).name)
    return {"text": Path(path).read_text(), "number": number}


@tool
def until(ctx: Context, path: str) -> str:
    ctx.progress(3, 10, "4 <i>pages</i>")
    while not Path(path).exists():
        time.sleep(0.01)
    return "found"


@tool
def nothing() -> None: ...


@tool
def lookup(early: bool) -> int:
    prices: dict[str, int] = {}
    if early:
        return prices["tea"] + 1
    return prices["tea"] + 2


@tool
def reject(ctx: Context, tag: str) -> None:
    print("printed by", ctx.caller.name, tag)
    raise errors.InvalidArgumentsError("row " * 320 + "the cause")


@tool
def remember(ctx: Context) -> None:
    ctx.session.state["note"] = "x" * 2048


@tool(cron="0 3 1 1 *", zone="Asia/Tokyo")
def reindex() -> None: ...
