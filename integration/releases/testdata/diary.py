"""Keeps objects in sessions' memory, and files in their folders. It needs f07f940c or later."""

import enum
from collections import defaultdict
from dataclasses import dataclass
from decimal import Decimal

import numpy as np
import snakepit
from snakepit import Context, tool


class Mood(enum.Enum):
    CALM = "calm"


@dataclass
class Entry:
    word: str
    mood: Mood
    price: Decimal


@tool
def sdk() -> str:
    return snakepit.__file__


@tool
def write(ctx: Context, word: str) -> int:
    memory = ctx.session.memory
    memory.setdefault("entries", []).append(Entry(word, Mood.CALM, Decimal("1.50")))
    memory.setdefault("counts", defaultdict(lambda: 10))[word] += 1
    memory.setdefault("large", np.arange(1 << 18))[len(word)] = -1
    return len(memory["entries"])


@tool
def attach(ctx: Context, name: str) -> None:
    path = ctx.session.folder / "pages" / name
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(name.encode() * 1000)


@tool
def read(ctx: Context) -> str:
    memory = ctx.session.memory
    kept = memory["entries"], dict(memory["counts"]), int(memory["large"].sum())
    return f"{kept} lost: {ctx.session.take_loss()}"


@tool
def pages(ctx: Context) -> dict[str, bool]:
    files = (ctx.session.folder / "pages").iterdir()
    return {path.name: path.read_bytes() == path.name.encode() * 1000 for path in sorted(files)}
