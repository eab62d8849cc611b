"""Sessions without a memory, whose count only their hooks carry. The hooks write a diary."""

import time
from pathlib import Path

from snakepit import Adapter, Context, tool

HERE = Path(__file__).parent


def step(name, session):
    with (HERE / f"steps-{Path(session.id).name}").open("a") as steps:
        steps.write(f"{name} ")
    if not (HERE / f"hold-{name}").exists():
        return
    try:
        (HERE / f"begun-{name}").touch()  # the interrupt may come before this returns
        while (HERE / f"hold-{name}").exists():
            time.sleep(0.005)
    finally:
        (HERE / f"ended-{name}").touch()


class Carrying(Adapter):
    def setup(self):
        self.counts = {}

    def on_session_open(self, session):
        step("open", session)
        self.counts[session.id] = 0

    def on_session_save(self, session):
        step("save", session)
        session.state["saves"] = session.state.get("saves", 0) + 1
        return str(self.counts[session.id]).encode()

    def on_session_restore(self, session, saved):
        step("restore", session)
        self.counts[session.id] = -100 if saved is None else int(saved)

    def on_session_close(self, session, moved):
        del self.counts[session.id]
        step("close", session)

    @tool
    def count(self, ctx: Context, uses_memory: bool = False) -> int:
        if uses_memory:
            ctx.session.memory["used"] = True
        self.counts[ctx.session.id] += 1
        return self.counts[ctx.session.id]

    @tool
    def count_slowly(self, ctx: Context) -> int:
        step("call", ctx.session)
        return self.count(ctx)

    @tool
    def memory(self, ctx: Context) -> str:
        told = "" if ctx.session.take_loss() is None else ", with a loss"
        return ("kept" if "used" in ctx.session.memory else "empty") + told

    @tool
    def saves(self, ctx: Context) -> int:
        return ctx.session.state.get("saves", 0)
