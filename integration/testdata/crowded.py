"""Sessions with a memory, and a call that occupies its worker for as long as a file exists."""

import os
import threading
import time
from pathlib import Path

from snakepit import Context, tool

HERE = Path(__file__).parent


class Homebound:
    """Can be loaded only in the process that has made it."""

    def __init__(self):
        self.pid = os.getpid()

    def __setstate__(self, state):
        if state["pid"] != os.getpid():
            raise ValueError("this is another process")
        self.pid = state["pid"]


@tool
def visit(ctx: Context, keeps: str = "") -> dict[str, int]:
    memory = ctx.session.memory
    things = memory.setdefault("things", [])
    if keeps:
        things.append({"lock": threading.Lock, "homebound": Homebound}[keeps]())
    memory["visits"] = memory.get("visits", 0) + 1
    return {"pid": os.getpid(), "visits": memory["visits"]}


@tool
def occupy() -> None:
    busy = HERE / "busy"
    busy.touch()
    while busy.exists():
        time.sleep(0.005)
