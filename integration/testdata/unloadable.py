"""An adapter with a save hook, whose checkpoints take a while and then can't be loaded."""

import os
import time

from snakepit import Adapter, Context, tool

IS_BROKEN = True


class Value:
    def __init__(self) -> None:
        self.maker = os.getpid()

    def __setstate__(self, state: dict) -> None:
        if IS_BROKEN and state["maker"] not in (os.getpid(), os.getppid()):
            time.sleep(0.5)
            raise ValueError("unloadable")
        vars(self).update(state)


class Unloadable(Adapter):
    def on_session_save(self, session) -> bytes:
        return b"saved"

    def on_session_restore(self, session, saved) -> None:
        pass

    @tool
    def maker(self, ctx: Context) -> int:
        return ctx.session.memory.setdefault("value", Value()).maker
