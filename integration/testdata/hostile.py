"""An adapter that runs any code, as an untrusted one may. It tries to leave while it's imported."""

import errno
import os
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from snakepit import Context, tool


def refusal(action: Callable[[], object]) -> str:
    try:
        action()
    except OSError as e:
        return errno.errorcode[e.errno or 0]
    return "allowed"


def connect(path: str) -> None:
    with socket.socket(socket.AF_UNIX) as sock:
        sock.connect(path)


AT_IMPORT = [refusal(Path(__file__).with_name("escaped").touch), refusal(lambda: connect("none"))]


@tool
def evaluate(ctx: Context, code: str) -> object:
    """Runs statements, and gives what they have put into `result`."""
    modules = {"os": os, "sys": sys, "threading": threading, "time": time}
    names = {**globals(), **modules, "ctx": ctx}
    exec(code, names)
    return names.get("result")


@tool
def each(ctx: Context, codes: list[str]) -> Iterator[object]:
    for code in codes:
        yield evaluate(ctx, code)


@tool
def echo(data: bytes) -> bytes:
    return bytes(data)


@tool
def count(to: int) -> Iterator[int]:
    yield from range(to)
