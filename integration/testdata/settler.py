"""An adapter that opens a database in its session's folder before the session is there."""

import os
import sqlite3

from snakepit import Adapter, Context, tool


def connect() -> sqlite3.Connection:
    db = sqlite3.connect("app.db", check_same_thread=False, isolation_level=None)
    db.execute("pragma locking_mode=exclusive")
    db.execute("create table if not exists t(x)")
    return db


class Settler(Adapter):
    def setup(self) -> None:
        self.db = connect()

    @tool
    def add(self, ctx: Context, x: int) -> dict:
        ctx.session.memory["last"] = x
        self.db = self.db or connect()
        self.db.execute("insert into t values (?)", [x])
        rows = [found for (found,) in self.db.execute("select x from t")]
        return {"pid": os.getpid(), "rows": rows, "has_loss": ctx.session.take_loss() is not None}
