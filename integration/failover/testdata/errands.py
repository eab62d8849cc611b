"""Writes down each start of a job, so that no host has to be believed."""

import json
import os
import time

from snakepit import Context, errors, tool

BOOK = os.open(os.environ["LEDGER_BOOK"], os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)


def _note(kind: str, job: str) -> int:
    now = time.time_ns()
    line = {"kind": kind, "job": job, "time": now, "pid": os.getpid()}
    os.write(BOOK, json.dumps(line).encode() + b"\n")
    return now


def _submit(ctx: Context, job: str, after: float) -> None:
    """Repeats the id until the job is accepted."""
    while True:
        try:
            ctx.submit("errand", {"job": job}, id=job, after=after)
        except errors.UnavailableError:
            if ctx.cancelled:
                raise
            _note("repeated", job)
            time.sleep(0.1)
        else:
            _note("accepted", job)
            return


def _work(seconds: float, until: str) -> None:
    """Takes some seconds, or less once the file `until` exists."""
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0 and not os.path.exists(until):
        time.sleep(min(left, 0.05))


@tool
def errand(
    ctx: Context, job: str, seconds: float = 0, until: str = "", child: str = "", after: float = 0
) -> str:
    """Returns the name of this run: the job, and the time of its start."""
    began = _note("start", job)
    _work(seconds, until)
    if child:
        _submit(ctx, child, after)
    return f"{job} {began}"


@tool
def poison(job: str) -> None:
    """Ends its worker. It sends no SIGKILL, since the breaker counts close kills as one."""
    _note("start", job)
    os._exit(1)


@tool
def edition() -> str:
    """Tells by which configuration the worker was started."""
    return os.environ.get("EDITION", "")


if os.path.exists(TICKS := os.environ["LEDGER_BOOK"] + ".ticks"):

    @tool(every="2s")
    def tick(ctx: Context) -> None:
        """Writes down the call and the time of each run of a declared schedule."""
        with open(TICKS, "a") as file:
            file.write(f"{ctx.call_id} {time.time_ns()}\n")
