"""Reads the pieces of a pickle as one file. Joining them would take their memory once more."""

from __future__ import annotations

import io
from collections import deque
from typing import TYPE_CHECKING, Any

from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator


class PieceReader(io.RawIOBase):
    """Has what an unpickler needs of a file."""

    def __init__(
        self,
        pieces: list[memoryview],
        on_read: Callable[[], None] = lambda: None,
        *,
        gives_views: bool = True,
    ) -> None:
        """With gives_views, read may give a view. Only the unpickler in C takes one for bytes."""
        self._pieces = deque(filter(len, pieces))
        self._on_read = on_read
        self._gives_views = gives_views

    @override
    def read(self, size: int = -1, /) -> Any:
        parts = list(self._take(sum(map(len, self._pieces)) if size < 0 else size))
        return parts[0] if self._gives_views and len(parts) == 1 else b"".join(parts)

    @override
    def readinto(self, buffer: Any, /) -> int:
        place, filled = memoryview(buffer), 0
        for part in self._take(len(place)):
            place[filled : filled + len(part)] = part
            filled += len(part)
        return filled

    def _take(self, size: int) -> Iterator[memoryview]:
        self._on_read()
        while size and self._pieces:
            piece = self._pieces.popleft()
            if len(piece) > size:
                self._pieces.appendleft(piece[size:])
            yield piece[:size]
            size -= min(size, len(piece))
