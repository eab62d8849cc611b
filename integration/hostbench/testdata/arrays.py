"""Sessions with random arrays: in their memory, or in a plain dict of the adapter."""

import os
import pickle
import time
from pathlib import Path

import numpy as np
from snakepit import Adapter, Context, tool

PIECE = 64 << 20


def random_bytes(size: int) -> np.ndarray:
    return np.random.default_rng().integers(1 << 64, size=size // 8, dtype=np.uint64).view(np.uint8)


def new_contents(size: int) -> dict:
    arrays = [random_bytes(min(PIECE, size - start)) for start in range(0, size, PIECE)]
    return {"arrays": arrays, "calls": 0}


def touch(contents: dict) -> int:
    contents["calls"] += 1
    contents["arrays"][0][0] = contents["calls"] % 256
    return contents["calls"]


class Arrays(Adapter):
    def setup(self) -> None:
        self.plain: dict[str, dict] = {}

    @tool
    def fill(self, ctx: Context, size: int) -> None:
        ctx.session.memory.update(new_contents(size))

    @tool
    def fill_plain(self, ctx: Context, size: int) -> None:
        self.plain[ctx.session.id] = new_contents(size)

    @tool
    def touch(self, ctx: Context) -> int:
        return touch(ctx.session.memory)

    @tool
    def touch_plain(self, ctx: Context) -> int:
        return touch(self.plain[ctx.session.id])

    @tool
    def change(self, ctx: Context, size: int) -> None:
        """Changes a stretch that doesn't begin at the edge of a chunk."""
        ctx.session.memory["arrays"][-1][12345 : 12345 + size] = random_bytes(size)

    @tool
    def dump(self, ctx: Context, path: str) -> float:
        """Gives the seconds of a plain pickle.dump of the memory, with fsync."""
        contents = dict(ctx.session.memory)
        began = time.perf_counter()
        with Path(path).open("wb") as file:
            pickle.dump(contents, file, protocol=5)
            file.flush()
            os.fsync(file.fileno())
        took = time.perf_counter() - began
        Path(path).unlink()
        return took
