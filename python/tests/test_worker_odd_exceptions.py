"""Exceptions whose own code fails when the SDK looks at them."""

import pytest

from worker_host import WorkerProcess

SOURCE = """
import sys
import numpy
from snakepit import errors, tool

class Lookup(Exception):
    def __getattr__(self, name):
        return {}[name]

class Anything(Exception):
    def __getattr__(self, name):
        return object()

class Closed(Exception):
    def __getattribute__(self, name):
        raise ValueError(name)

class BadNotes(Exception):
    __notes__ = 5

class Exits(Exception):
    def __str__(self):
        sys.exit(1)

class NoInit(errors.InvalidArgumentsError):
    def __init__(self):
        pass

class Interrupts(Exception):
    def __str__(self):
        raise KeyboardInterrupt

class BadField(errors.InvalidArgumentsError):
    def __init__(self, *_, **__):
        super().__init__("text", path=3)

@tool
def wraps() -> None:
    raise errors.InvalidArgumentsError(ValueError("no number"), hint=None)

def make(kind):
    return RuntimeError(numpy.zeros(2), "x") if kind == "RuntimeError" else globals()[kind]()

@tool
def plain(kind: str) -> None:
    raise make(kind)

@tool
async def in_loop(kind: str) -> None:
    raise make(kind)

@tool
def stream(kind: str):
    yield 1
    raise make(kind)

@tool(batch=2)
def batched(kind: list[str]) -> list[None]:
    raise make(kind[0])
"""


@pytest.fixture(scope="module")
def lane(tmp_path_factory):
    with WorkerProcess(tmp_path_factory.mktemp("odd"), SOURCE) as worker, worker.lane() as made:
        yield made


@pytest.mark.parametrize("tool", ["plain", "in_loop", "stream", "batched"])
@pytest.mark.parametrize(
    "kind",
    [
        "Lookup",
        "Anything",
        "Closed",
        "BadNotes",
        "Exits",
        "Interrupts",
        "NoInit",
        "BadField",
        "RuntimeError",
    ],
)
def test_call_fails_with_the_type_and_the_frames(lane, tool, kind):
    error = lane.error(tool, kind=kind)
    assert (error.reason, error.hint) == ("python_exception", "")
    assert kind in error.message
    is_copy = tool == "batched" and kind in ("NoInit", "BadField")  # a copy has no frames
    assert is_copy or f"in {tool}" in error.exception.traceback


def test_error_whose_message_is_no_text_keeps_its_reason(lane):
    error = lane.error("wraps")
    assert (error.reason, error.message, error.hint) == ("invalid_arguments", "no number", "")
