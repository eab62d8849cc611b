"""A session's resource that holds an object of the session's memory."""

import os
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from snakepit import Context, Session, resource, tool


@dataclass
class Pen:
    entries: list


@resource(scope="session")
def pen(session: Session) -> Iterator[Pen]:
    yield Pen(session.memory.setdefault("entries", []))
    while Path(__file__).with_name("hold-end").exists():
        Path(__file__).with_name("begun-end").touch()
        time.sleep(0.005)
    session.memory["ends"] = session.memory.get("ends", 0) + 1
    Path(__file__).with_name(f"closed-{session.id}").touch()


@tool
def add(pen: Pen, entry: int) -> int:
    pen.entries.append(entry)
    return len(pen.entries)


@tool
def read(pen: Pen) -> dict:
    return {"pid": os.getpid(), "entries": pen.entries}


@tool
def ends(ctx: Context) -> int:
    return ctx.session.memory.get("ends", 0)


@tool
def block() -> None:
    Path(__file__).with_name("begun").touch()
    while not Path(__file__).with_name("end").exists():
        time.sleep(0.005)


@tool
def has_lost(ctx: Context) -> bool:
    return ctx.session.take_loss() is not None
