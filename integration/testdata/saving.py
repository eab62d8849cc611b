"""Sessions that have a memory, and a count that only their hooks carry."""

import contextlib
import time
from pathlib import Path

from snakepit import Adapter, Context, tool
from snakepit.errors import Cancelled


def wait_while_held(step):
    here = Path(__file__).parent
    if not (here / f"hold-{step}").exists():
        return
    try:
        (here / f"begun-{step}").touch()  # the interrupt may come before this returns
        while (here / f"hold-{step}").exists():
            time.sleep(0.005)
    finally:
        (here / f"ended-{step}").touch()


class Saving(Adapter):
    def setup(self):
        self.counts = {}

    def on_session_open(self, session):
        self.counts[session.id] = 0
        if session.id == "unopened":
            session.state["tries"] = 1
            session.memory["used"] = True
            raise ValueError("not now")
        if session.id == "primed":
            session.memory["is_opened"] = True

    def on_session_save(self, session):
        if session.id == "unsavable":
            Path(__file__).with_name("refused").touch()
            raise ValueError("not now")
        wait_while_held("save")
        if Path(__file__).with_name("save-nothing").exists():
            return None
        return str(self.counts[session.id]).encode()

    def on_session_restore(self, session, saved):
        with contextlib.suppress(Cancelled if session.id == "stubborn" else ()):
            wait_while_held("restore")
        if session.id == "filing":
            session.memory["is_opened"] = True
        self.counts[session.id] = -100 if saved is None else int(saved)

    def on_session_close(self, session, moved):
        count = self.counts.pop(session.id)
        wait_while_held("close")
        Path(__file__).with_name(f"{'moved' if moved else 'closed'}-{session.id}-{count}").touch()

    @tool
    def count(self, ctx: Context) -> int:
        ctx.session.memory["used"] = True
        self.counts[ctx.session.id] += 1
        return self.counts[ctx.session.id]

    @tool
    def count_without_memory(self, ctx: Context) -> int:
        self.counts[ctx.session.id] += 1
        return self.counts[ctx.session.id]

    @tool
    def is_opened(self, ctx: Context) -> bool:
        return ctx.session.memory.get("is_opened", False)

    @tool
    def has_loss(self, ctx: Context) -> bool:
        return ctx.session.take_loss() is not None

    @tool
    def block(self) -> None:
        wait_while_held("block")
