"""An adapter whose setup reads a file of its session."""

import json
import os
from pathlib import Path

from snakepit import Adapter, Context, tool


def read() -> list:
    index = Path("index.json")
    return json.loads(index.read_text()) if index.exists() else []


class Indexer(Adapter):
    def setup(self) -> None:
        self.db = read()

    @tool
    def add(self, ctx: Context, x: int) -> dict:
        self.db = [*(read() if self.db is None else self.db), x]
        (ctx.session.folder / "index.json").write_text(json.dumps(self.db))
        has_loss = ctx.session.take_loss() is not None
        return {"pid": os.getpid(), "rows": self.db, "has_loss": has_loss}
