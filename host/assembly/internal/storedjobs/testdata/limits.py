import os
import time
from pathlib import Path

from snakepit import Context, errors, tool

NOTES = Path(os.environ["NOTES"])


@tool
def work(name: str) -> None:
    """Notes its start, and ends when a file is there."""
    with (NOTES / f"{name}.begun").open("a") as begun:
        print(os.getpid(), file=begun)
    while not (NOTES / f"{name}.go").exists():
        time.sleep(0.01)


@tool(max_running=1)
def bounded(name: str) -> None:
    work(name)


@tool(every=os.environ.get("EVERY"))
def poll() -> None:
    with (NOTES / "poll.begun").open("a") as begun:
        print(file=begun)


@tool
def square(n: int) -> int:
    return n * n


@tool
def split(ctx: Context, count: int) -> str:
    return ctx.submit_many("square", ({"n": n} for n in range(count)), id="part")[-1]


@tool
def split_wrongly(ctx: Context) -> str:
    try:
        ctx.submit_many(
            "square", [{"n": 1}, {"n": 2}, {"m": 3}, {"n": 4}], id="part", after=3600
        )
    except errors.InvalidArgumentsError as e:
        return e.__notes__[-1]
    return "no error"
