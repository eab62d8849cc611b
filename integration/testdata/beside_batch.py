"""Tools beside a batch tool that nobody calls."""

import os
import time
from pathlib import Path

from snakepit import tool


@tool(batch=32)
def lengths(text: list[str]) -> list[int]:
    return [len(t) for t in text]


@tool
def wait_for(path: str) -> int:
    while not Path(path).exists():
        time.sleep(0.01)
    return os.getpid()
