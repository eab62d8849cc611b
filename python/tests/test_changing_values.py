"""A value that changes or contains itself never crashes the encoder."""

import subprocess
import sys

import pytest

from snakepit import errors
from test_results import result

WHILE_IT_CHANGES = """
import dataclasses, datetime as dt, sys, threading
from typing import Any
from pydantic import BaseModel
from snakepit import tool
from snakepit.testing import Harness

@dataclasses.dataclass
class Plain:
    log: list[Any]

class Model(BaseModel):
    log: Any

log, done = [], threading.Event()

def refill():
    while not done.is_set():
        log.clear()
        log.extend({{"at": dt.datetime(2020, 1, 1), "n": (str(i),)}} for i in range(300))

@tool
def recent() -> {hint}:
    return {value}

sys.setswitchinterval(1e-5)
threading.Thread(target=refill).start()
try:
    with Harness(recent) as tools:
        for _ in range(150):
            tools.call("recent")
finally:
    done.set()
"""


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        ("Any", "log"),
        ("Any", "(log, Plain(log))"),
        ("dict[str, Any]", "{'log': log}"),
        ("Model", "Model(log=log)"),
    ],
)
def test_another_thread_may_change_a_result(hint, value) -> None:
    source = WHILE_IT_CHANGES.format(hint=hint, value=value)
    ran = subprocess.run([sys.executable, "-c", source], capture_output=True, check=False)  # noqa: S603
    assert (ran.returncode, ran.stderr) == (0, b"")


def test_long_ring_through_a_tuple_is_refused() -> None:
    class Link:
        def to_dict(self):
            return first

    first = last = {}
    for _ in range(60):
        last["next"] = {}
        last = last["next"]
    last["next"] = (Link(),)
    with pytest.raises(errors.InvalidResultError, match="contains itself"):
        result(object, first)
