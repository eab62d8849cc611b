"""A value that changes or contains itself never crashes the encoder."""

import subprocess
import sys

import pytest

from snakepit import errors
from test_results import result

WHILE_IT_CHANGES = """
import dataclasses, datetime as dt, enum, sys, threading
from typing import Any
from pydantic import BaseModel
from snakepit import tool
from snakepit.testing import Harness

@dataclasses.dataclass
class Plain:
    log: list[Any]

class Model(BaseModel):
    log: Any

class Colour(enum.Enum):
    RED = "red"

log, done = [], threading.Event()

def refill():
    while not done.is_set():
        log.clear()
        log.extend({{"item": {item}, "n": str(i)}} for i in range(300))

@tool
def recent() -> {hint}:
    return {value}

sys.setswitchinterval(1e-5)
threading.Thread(target=refill).start()
try:
    with Harness(recent) as tools:
        for _ in range(60):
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
@pytest.mark.parametrize("item", ["(dt.datetime(2020, 1, 1),)", "Colour.RED"])
def test_another_thread_may_change_a_result(hint, value, item) -> None:
    source = WHILE_IT_CHANGES.format(hint=hint, value=value, item=item)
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
