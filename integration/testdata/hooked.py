"""Sessions with hooks beside their memory."""

import os
import time
from pathlib import Path

from snakepit import Adapter, Context, tool


class Entry:
    def __init__(self, number):
        self.number = number


def wait_for_end():
    Path(__file__).with_name("begun").touch()
    while not Path(__file__).with_name("end").exists():
        time.sleep(0.005)


class SlowToLoad:
    def __reduce__(self):
        return wait_for_end, ()


class Hooked(Adapter):
    def setup(self):
        self.here = set()

    def on_session_open(self, session):
        self.here.add(session.id)

    def on_session_restore(self, session, saved):
        if session.id == "slow":
            wait_for_end()
        self.here.add(session.id)

    def on_session_close(self, session, moved):
        self.here.remove(session.id)
        count = len(session.memory.get("entries", []))
        Path(__file__).with_name(f"{'moved' if moved else 'closed'}-{session.id}-{count}").touch()

    @tool
    def add(self, ctx: Context, entry: int) -> None:
        assert ctx.session.id in self.here
        ctx.session.memory.setdefault("entries", []).append(Entry(entry))

    @tool
    def read(self, ctx: Context) -> dict:
        assert ctx.session.id in self.here
        entries = [entry.number for entry in ctx.session.memory.get("entries", [])]
        return {"pid": os.getpid(), "entries": entries, "sum": sum(entries)}

    @tool
    def keep_slow(self, ctx: Context) -> None:
        ctx.session.memory.setdefault("slow", []).append(SlowToLoad())

    @tool
    def nothing(self) -> None:
        pass

    @tool
    def block(self) -> None:
        wait_for_end()
