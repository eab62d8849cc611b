"""The tools that the promises call. A test follows and steers them by files."""

import ctypes
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from snakepit import Context, Input, tool

VERSION = "first"


@dataclass
class Notes:
    pid: int
    version: str
    words: list[str]


class Notebook:
    """An object that no encoding but pickle carries."""

    def __init__(self) -> None:
        self.words: list[str] = []


def _append(path: str, line: str) -> None:
    with open(path, "a") as file:
        file.write(line + "\n")


def _await(path: str) -> None:
    while not os.path.exists(path):
        time.sleep(0.005)


@tool
def add(a: int, b: int) -> int:
    """Add two numbers."""
    return a + b


@tool
def divide(a: int, b: int) -> float:
    return a / b


@tool
def version() -> str:
    return VERSION


@tool
def now() -> int:
    return time.time_ns()


@tool
def size(data: bytes) -> int:
    return len(data)


@tool
def note(ctx: Context, words: list[str]) -> Notes:
    """Add words to the session's memory, and return all that it has."""
    notebook = ctx.session.memory.setdefault("notebook", Notebook())
    notebook.words += words
    return Notes(os.getpid(), VERSION, notebook.words)


@tool
def record(ctx: Context, number: int) -> list[int]:
    """Add a number to the session's replicated state, and return all that it has."""
    numbers = [*ctx.session.state.get("numbers", []), number]
    ctx.session.state["numbers"] = numbers
    return numbers


@tool
def hold(gate: str) -> int:
    """Run until the gate is open, and return the worker's pid."""
    try:
        _append(gate + ".runs", str(os.getpid()))
        _await(gate)
    finally:
        _append(gate + ".ends", "end")
    return os.getpid()


@tool
def steps(gate: str) -> Iterator[int]:
    """Yield 1, and then 2 and 3 once the gate is open."""
    yield 1
    hold(gate)
    yield from (2, 3)


@tool
def upload(gate: str, chunks: Input[int]) -> int:
    _append(gate + ".runs", str(os.getpid()))
    return sum(chunks)


@tool
def tick(path: str, line: str, times: int) -> None:
    for _ in range(times):
        _append(path, line)
        time.sleep(0.005)


@tool
def breed() -> list[int]:
    """Start a child and a grandchild that ignore SIGTERM, each in a Unix session of its own."""
    code = """
import os, signal
signal.signal(signal.SIGTERM, signal.SIG_IGN)
if os.fork() == 0:
    os.setsid()
    print(os.getpid(), flush=True)
while True:
    signal.pause()
"""
    command = [sys.executable, "-S", "-c", code]
    child = subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True)
    return [os.getpid(), child.pid, int(child.stdout.readline())]


@tool(in_place=True)
def mapping(data: memoryview) -> str:
    """Return the line of /proc/self/maps for the memory in which the argument lies."""
    buffer = (ctypes.c_void_p * 16)()  # a Py_buffer, whose first field is the address
    ctypes.pythonapi.PyObject_GetBuffer(ctypes.py_object(data), buffer, 0)
    address = buffer[0]
    ctypes.pythonapi.PyBuffer_Release(buffer)
    for line in Path("/proc/self/maps").read_text().splitlines():
        start, end = (int(bound, 16) for bound in line.split()[0].split("-"))
        if start <= address < end:
            return line
    return ""


@tool
def execute(code: str) -> None:
    exec(code, {})
