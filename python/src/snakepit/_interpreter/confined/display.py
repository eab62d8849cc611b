"""Checkpoints of version 1.1 name these, which cells got as IPython.display without IPython."""

from __future__ import annotations

import builtins
import json
import os
from pathlib import Path
from typing import Any

from typing_extensions import override


def display(*values: object, **options: object) -> Any:
    """Shows each value: as a picture if it is one, else as printed text."""
    return vars(builtins)["display"](*values, **options)


class DisplayHandle:
    """What display gives for a display_id. An update adds to the result, and replaces nothing."""

    def update(self, value: object, **_options: object) -> None:
        """Shows a further value."""
        display(value)

    display = update


def clear_output(wait: bool = False) -> None:
    """Does nothing, since a result has all of a cell's output."""


class Image:
    """A PNG, JPEG or GIF file, given by its bytes or its name."""

    def __init__(
        self, data: Any = None, url: str | None = None, filename: Any = None, **_options: object
    ) -> None:
        source = filename if data is None else data
        if url is not None or source is None:
            raise ValueError("give an Image the bytes or the name of a file; it fetches no URL")
        is_name = isinstance(source, str | os.PathLike)
        self.data = Path(source).read_bytes() if is_name else bytes(source)

    def _repr_png_(self) -> bytes:
        return self.data  # the worker tells the format by the bytes

    @override
    def __repr__(self) -> str:
        return f"<Image of {len(self.data)} bytes>"


class Pretty:
    """A text that is shown as it's written."""

    def __init__(self, data: Any = "", *, filename: Any = None, **_options: object) -> None:
        self.data = data if filename is None else Path(filename).read_text(encoding="utf-8")

    @override
    def __repr__(self) -> str:
        return str(self.data)


class JSON(Pretty):
    """Data that is shown as JSON."""

    @override
    def __repr__(self) -> str:
        return self.data if isinstance(self.data, str) else json.dumps(self.data, indent=2)


HTML = Markdown = Latex = Math = Code = SVG = FileLink = Pretty
