"""Sessions that hold a history of messages, beside values of several shapes."""

import os
import pickle
import sys
import time
from importlib import import_module
from pathlib import Path

import numpy as np
import xxhash
from snakepit import Context, tool

if os.environ.get("REFUSE_USERFAULTFD"):
    sys.path.append(str(Path(__file__).parents[2] / "testdata"))
    from nowatch import refuse_userfaultfd

    refuse_userfaultfd()

dice = np.random.default_rng(1)


def columns(size: int) -> dict:
    """Gives about so many bytes, of which half are texts."""
    rows = size // 32
    texts = np.char.add("customer ", dice.integers(10**6, 10**7, rows).astype(str))
    return {"id": np.arange(rows), "price": dice.random(rows), "name": texts.tolist()}


def forest(size: int) -> object:
    trees = import_module("sklearn.ensemble").ExtraTreesRegressor(random_state=1)
    rows = size // 100 // 144  # a row makes two nodes in each of 100 trees
    return trees.fit(dice.random((rows, 4)), dice.random(rows))


SHAPES = {
    "nothing": lambda _: None,
    "array": lambda size: dice.integers(1 << 62, size=size // 8),
    "small-arrays": lambda size: [dice.random(size // 8000) for _ in range(1000)],
    "pandas": lambda size: import_module("pandas").DataFrame(columns(size)),
    "polars": lambda size: import_module("polars").DataFrame(columns(size)),
    "forest": forest,
    "tensor": lambda size: import_module("torch").rand(size // 4),
}


@tool
def fill(ctx: Context, messages: int, shape: str, size: int) -> None:
    history = [{"role": "user", "text": f"message {n} " * 20} for n in range(messages)]
    ctx.session.memory.update(count=0, history=history, value=SHAPES[shape](size))


@tool
def work(ctx: Context, *, changes: bool) -> int:
    memory = ctx.session.memory
    if changes:
        memory["count"] += 1
        memory["history"].append({"role": "user", "text": "one more"})
    return memory["count"]


@tool
def by_hand(ctx: Context, folder: str) -> float:
    """Gives the seconds in which a careful programmer stores the memory."""
    contents, path = dict(ctx.session.memory), Path(folder, "by-hand")
    began = time.perf_counter()
    with path.with_suffix(".new").open("wb") as file:
        pickle.dump(contents, file, protocol=5)
        file.flush()
        os.fsync(file.fileno())
    path.with_suffix(".new").rename(path)
    descriptor = os.open(folder, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)
    return time.perf_counter() - began


@tool
def one_pass(ctx: Context) -> float:
    """Gives the seconds of one pass of XXH3 over the array."""
    began = time.perf_counter()
    xxhash.xxh3_128_digest(ctx.session.memory["value"])
    return time.perf_counter() - began
