"""Makes a traceback of the stack that a kernel writes when it's stopped for its time."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

_HEAD: Final = "Stack (most recent call first):\n"
_FRAME: Final = re.compile(r'  File "(.*)", line (\d{1,9}) in (.*)')
_OF_RUNNERS: Final = (f"{Path(__file__).parents[1]}/", "/IPython/")


def traceback_of(written: str, name: str, lines: list[str]) -> str:
    """Takes what faulthandler has written, and the name and the lines of the running cell.

    It reads no file, since the kernel has chosen the names.
    """
    frames = _FRAME.findall(written.rpartition(_HEAD)[2])[::-1]
    first = next((i for i, frame in enumerate(frames) if frame[0].startswith("<cell ")), None)
    if first is None:  # a coroutine that waits is on no stack
        is_waiting = any("/asyncio/" in file for file, *_ in frames)
        return "The cell was waiting at an await.\n" if is_waiting else ""
    text = ""
    for file, number, function in frames[first:]:
        if any(part in file for part in _OF_RUNNERS):
            continue
        text += f'  File "{file}", line {number}, in {function}\n'
        if file == name and 0 < int(number) <= len(lines):
            text += f"    {lines[int(number) - 1].strip()}\n"
    return text and f"Traceback (most recent call last):\n{text}"
