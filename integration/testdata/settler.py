"""An adapter that may open a database in its session's folder before the session is there."""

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
        self.db = connect() if os.environ["OPENS_IN"] == "setup" else None

    @tool
    def add(self, ctx: Context, x: int) -> list[int]:
        ctx.session.memory["last"] = x
        self.db = self.db or connect()
        self.db.execute("insert into t values (?)", [x])
        return [found for (found,) in self.db.execute("select x from t")]
