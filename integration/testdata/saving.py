"""Sessions that have a memory, and a count that only their hooks carry."""

from pathlib import Path

from snakepit import Adapter, Context, tool


class Saving(Adapter):
    def setup(self):
        self.counts = {}

    def on_session_open(self, session):
        self.counts[session.id] = 0

    def on_session_save(self, session):
        if session.id == "unsavable":
            Path(__file__).with_name("refused").touch()
            raise ValueError("not now")
        return str(self.counts[session.id]).encode()

    def on_session_restore(self, session, saved):
        self.counts[session.id] = -100 if saved is None else int(saved)

    def on_session_close(self, session, moved):
        count = self.counts.pop(session.id)
        Path(__file__).with_name(f"{'moved' if moved else 'closed'}-{session.id}-{count}").touch()

    @tool
    def count(self, ctx: Context) -> int:
        ctx.session.memory["used"] = True
        self.counts[ctx.session.id] += 1
        return self.counts[ctx.session.id]
