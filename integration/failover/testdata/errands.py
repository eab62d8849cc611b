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


@tool
def errand(ctx: Context, job: str, seconds: float = 0, child: str = "", after: float = 0) -> str:
    """Returns the name of this run: the job, and the time of its start."""
    began = _note("start", job)
    time.sleep(seconds)
    if child:
        _submit(ctx, child, after)
    return f"{job} {began}"
