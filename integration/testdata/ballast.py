"""Sessions that count their calls beside bytes that no other session has."""

import hashlib
import os
import threading

from snakepit import Context, tool


@tool
def fill(ctx: Context, size: int) -> None:
    data = os.urandom(size)
    ctx.session.memory.update(data=data, digest=hashlib.sha256(data).digest(), calls=0)


@tool
def count(ctx: Context) -> int:
    memory = ctx.session.memory
    assert hashlib.sha256(memory["data"]).digest() == memory["digest"]
    memory["calls"] += 1
    return memory["calls"]


@tool
def hold(ctx: Context, lock: bool) -> int:
    box = ctx.session.memory.setdefault("box", {"orders": 0})
    box.update(orders=box["orders"] + 1, lock=threading.Lock() if lock else None)
    return box["orders"]
