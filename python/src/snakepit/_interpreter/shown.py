"""Puts what a cell writes and shows in order, as a notebook has it below the cell."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from snakepit._interpreter import results

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._interpreter.messages import Shown
    from snakepit._interpreter.output import Output

MAX_OUTPUTS: Final = 1000


@dataclass(slots=True)
class _Text:
    """A part of a stream, by its offsets."""

    stream: Output
    start: int
    end: int


@dataclass(slots=True)
class _Bundle:
    output: results.Output
    name: str

    def size(self) -> int:
        return sum(_bytes_of(kind) + _bytes_of(text) for kind, text in self.output.bundle.items())


def _bytes_of(text: str) -> int:
    """Measures a text in UTF-8, without a copy of a picture's base64."""
    return len(text) if text.isascii() else len(text.encode())


class Sequence:
    """The outputs of one cell. A kernel waits after each bundle, until its streams are read."""

    def __init__(
        self, streams: tuple[Output, Output], room: int, on_clear: Callable[[], None]
    ) -> None:
        """Takes how many bytes all bundles may have."""
        self._on_clear = on_clear
        self.has_left_out = False
        self._read = dict.fromkeys(streams, 0)
        self._room = room
        self._parts: list[_Text | _Bundle] = []
        self._size = 0
        self._clears_at_next = False

    def catch_up(self, *, is_last: bool = False) -> None:
        """Adds what the streams have got. In a full list that waits for the cell's end."""
        for stream, start in self._read.items():
            if stream.size == start or (len(self._parts) >= MAX_OUTPUTS and not is_last):
                continue
            self._read[stream] = stream.size
            last = self._parts[-1] if self._parts and not self._clears_at_next else None
            if isinstance(last, _Text) and last.stream is stream and last.end == start:
                last.end = stream.size
            else:
                self._append(_Text(stream, start, stream.size))

    def skip(self, stream: Output) -> None:
        """Leaves out what was added to a stream in the place of a bundle."""
        self._read[stream] = stream.size

    def add(self, shown: Shown) -> None:
        """Takes a message of the kernel, after catch_up."""
        if shown.kind == "clear":
            self._clear()
        elif shown.kind == "clear_later":
            self._clears_at_next = True
        elif shown.kind == "update":
            self._update(shown)
        else:
            self._append(_Bundle(results.Output(shown.kind, shown.bundle), shown.name))

    def outputs(self) -> list[results.Output]:
        """Is called before the streams are cleared."""
        self.catch_up(is_last=True)
        found = []
        for part in self._parts:
            if isinstance(part, _Bundle):
                found.append(part.output)
            elif text := part.stream.text(part.start, part.end):
                found.append(results.Output(part.stream.name, {"text/plain": text}))
        return found

    def _update(self, shown: Shown) -> None:
        """Adds the bundle if it's for an earlier cell's output, which has left already."""
        new = _Bundle(results.Output("display", shown.bundle), shown.name)
        old = [p for p in self._parts if isinstance(p, _Bundle) and p.name == shown.name]
        if not old:
            self._append(new)
        for part in old:
            if self._take_room(new.size() - part.size()):
                part.output = new.output

    def _append(self, part: _Text | _Bundle) -> None:
        if self._clears_at_next:
            self._clear()
        if isinstance(part, _Bundle) and len(self._parts) >= MAX_OUTPUTS:
            self.has_left_out = True
        elif isinstance(part, _Text) or self._take_room(part.size()):
            self._parts.append(part)

    def _take_room(self, size: int) -> bool:
        fits = self._size + size <= self._room
        self._size += size if fits else 0
        self.has_left_out |= not fits
        return fits

    def _clear(self) -> None:
        self._parts, self._size = [], 0
        self.has_left_out = self._clears_at_next = False
        self._on_clear()
