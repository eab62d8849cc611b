"""Sessions that append to a list and change an array in place, and write down what they found."""

import json
import os
import time
import zlib

import numpy as np
from snakepit import Context, tool

BOOK = os.open(os.environ["LEDGER_BOOK"], os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
ROWS = 64


class Mark:
    """Shows whether the memory has come from a checkpoint since the last call."""

    def __init__(self, is_loaded: bool = False) -> None:
        self.is_loaded = is_loaded

    def __reduce__(self) -> tuple[type, tuple[bool]]:
        return Mark, (True,)


def new_array(size: int) -> np.ndarray:
    """The first column counts. The others are random, so that no two chunks are equal."""
    array = np.frombuffer(bytearray(os.urandom(size)), dtype=np.int64).reshape(ROWS, -1).copy()
    array[:, 0] = 0
    return array


@tool
def add(ctx: Context, n: int, size: int) -> int:
    """Puts n into the list and into an array of size bytes, and gives the list's checksum."""
    memory, loss = ctx.session.memory, ctx.session.take_loss()
    if not memory:
        memory.update(entries=[], array=new_array(size), mark=Mark())
    entries, array = memory["entries"], memory["array"]
    entries.append(n)
    array[n % ROWS, 0] += n
    checksum = zlib.crc32(np.array(entries, dtype="<i8"))
    line = {
        "session": ctx.session.id,
        "n": n,
        "previous": entries[-2] if len(entries) > 1 else 0,
        "length": len(entries),
        "checksum": checksum,
        "array_sum": int(array[:, 0] @ np.arange(1, ROWS + 1)),
        "loss": loss and {"calls": loss.calls, "is_exact": loss.is_exact},
        "is_loaded": memory["mark"].is_loaded,
        "pid": os.getpid(),
        "parent": os.getppid(),
        "epoch": ctx.fencing_token,
    }
    memory["mark"] = Mark()
    os.write(BOOK, json.dumps(line).encode() + b"\n")
    return checksum


@tool
def dawdle(seconds: float) -> None:
    time.sleep(seconds)


@tool
def fill(ctx: Context, size: int) -> None:
    ctx.session.memory["array"] = new_array(size)


@tool
def measure(ctx: Context) -> int:
    return ctx.session.memory["array"].nbytes
