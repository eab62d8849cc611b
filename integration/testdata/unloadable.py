"""An adapter whose checkpoints are loaded, or not, once the file "verdict" beside it says so."""

import os
import time
from pathlib import Path

from snakepit import Adapter, Context, tool

IS_BROKEN = True
HERE = Path(__file__).parent


class Value:
    def __init__(self) -> None:
        self.maker = os.getpid()

    def __setstate__(self, state: dict) -> None:
        vars(self).update(state)
        if not IS_BROKEN or self.maker in (os.getpid(), os.getppid()):
            return
        (HERE / "loading").touch()
        verdict = HERE / "verdict"
        while not (verdict.exists() and verdict.read_text()):
            time.sleep(0.01)
        if verdict.read_text() == "fail":
            raise ValueError("unloadable")


class Unloadable(Adapter):
    def on_session_save(self, session) -> bytes:
        return b"saved"

    def on_session_restore(self, session, saved) -> None:
        if saved != b"saved":
            raise ValueError(f"the saved bytes are {saved!r}")

    @tool
    def maker(self, ctx: Context) -> dict:
        return {"maker": ctx.session.memory.setdefault("value", Value()).maker}
