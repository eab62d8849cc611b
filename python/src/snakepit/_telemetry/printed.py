"""Names the job in each line that its tool prints, so that the web page finds the job's lines."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Final

from snakepit._telemetry import log

if TYPE_CHECKING:
    from collections.abc import Callable

# A host cuts lines at 16 KiB, and JSON takes up to six bytes for one.
_MAX_LINE: Final = 2048
_RECORD_START: Final = b'{"@'


class JobLines:
    """Turns the whole lines that a job prints into log records. All other output stays as it is."""

    def __init__(self, call_fields: Callable[[], dict[str, str]]) -> None:
        """Takes the function that gives the fields which name the running call."""
        self._call_fields = call_fields
        self._is_line_open = False

    def __call__(self, data: bytes) -> bytes:
        """Gives the bytes to write in the place of data."""
        was_line_open = self._is_line_open
        self._is_line_open = not data.endswith(b"\n")
        if "job" not in self._call_fields():
            return data
        *lines, rest = data.split(b"\n")
        # A host reads a record only at the start of a line.
        continued = [lines.pop(0) + b"\n"] if was_line_open and lines else []
        return b"".join([*continued, *map(_as_record, lines), rest])


def _as_record(line: bytes) -> bytes:
    if len(line) > _MAX_LINE or line.startswith(_RECORD_START):
        return line + b"\n"
    text = line.decode(errors="backslashreplace")
    return log.format_line(
        logging.LogRecord("snakepit.print", logging.DEBUG, "", 0, text, None, None)
    )
