"""Tools that count, inside the worker, how many calls run at once."""

import os
import sys
import threading
import time
import traceback

from snakepit import Adapter, tool


def running() -> int:
    """Count the threads in a tool. A cancel could keep a counter from going down."""
    counted = ("work", "spin")
    return sum(
        any(
            f.f_code.co_name in counted and f.f_globals is globals()
            for f, _ in traceback.walk_stack(top)
        )
        for top in sys._current_frames().values()  # noqa: SLF001  documented
    )


class Slots(Adapter):
    """Counts its own calls: what a host says of its slots is checked against it."""

    slots = 2

    def setup(self) -> None:
        self.lock = threading.Lock()
        self.most = 0
        self.runs = 0

    def _enter(self) -> None:
        with self.lock:
            self.runs += 1
            self.most = max(self.most, running())

    @tool
    def work(self, seconds: float) -> int:
        """Take a while; a cancel cuts it short."""
        self._enter()
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(0.001)
        return self.runs

    @tool
    def spin(self, seconds: float) -> int:
        """Keep a processor busy."""
        self._enter()
        end, n = time.monotonic() + seconds, 0
        while time.monotonic() < end:
            n += 1
        return n

    @tool
    def counted(self, seconds: float = 0) -> dict[str, int]:
        """Tell the most calls that ever ran at once, and how many ran, this one not counted.

        It takes a slot for so many seconds.
        """
        time.sleep(seconds)
        with self.lock:
            return {"most": self.most, "runs": self.runs, "running": running(), "pid": os.getpid()}


class Single(Slots):
    """The same with one slot."""

    slots = 1
