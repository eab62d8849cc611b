"""Tools that measure, trace, log and hang."""

import ctypes
import logging
import os
import signal
import threading
from collections.abc import Iterator
from pathlib import Path

from opentelemetry import trace
from snakepit import Adapter, Context, telemetry, tool

tracer = trace.get_tracer(__name__)
tokens = telemetry.counter("tokens", unit="1", labels=["model"])
loaded = telemetry.event("model.loaded", fields=["model"])


class Observed(Adapter):
    def setup(self) -> None:
        telemetry.gauge("models").set(3)
        loaded.emit(model="small")

    def close(self) -> None:
        telemetry.counter("closes").add()

    @tool
    def spend(self, n: int) -> int:
        if n < 0:
            raise ValueError(n)
        tokens.add(n, model="small")
        return n

    @tool
    def flood(self, n: int) -> int:
        """Gives the KiB by which the worker has grown."""
        before = resident()
        for i in range(n):
            tokens.add(model=i)
            telemetry.counter(f"name_{i}").add()
        return resident() - before

    @tool
    def outer(self, ctx: Context) -> int:
        with telemetry.span("own", rows=3), tracer.start_as_current_span("api"):
            logging.getLogger("library").error("asking with %s", os.environ.get("MODEL_KEY"))
            return ctx.host.lookup()

    @tool
    async def inner(self) -> int:
        with tracer.start_as_current_span("innermost"):
            return 7

    @tool
    def wait(self) -> None:
        threading.Event().wait()

    @tool(cancel="cooperative")
    def hold_lock(self) -> Iterator[str]:
        yield "from now on"
        hold_lock()

    @tool
    def hold_lock_at_signal(self) -> None:
        signal.signal(signal.SIGUSR1, hold_lock)


def hold_lock(*_: object) -> None:
    ctypes.PyDLL(None).sleep(600)


def resident() -> int:
    return int(Path("/proc/self/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE") >> 10
