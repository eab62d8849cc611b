"""How much of sandbox_folder_size the session's files take, as the host counts them."""

from __future__ import annotations

import itertools
import time
from typing import TYPE_CHECKING, Final

from snakepit._interpreter.confined import openfiles
from snakepit._interpreter.confined.walk import MAX_WALKED, Walk
from snakepit._sessions.memory import files
from snakepit._sessions.memory.files import OVERHEAD, counted

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

# After a measuring that took longer than so many seconds, the next waits so many times as long.
_QUICK: Final = 0.002
_PAUSE: Final = 20


class Usage:
    """Adds what no scan lists: caches, the sandbox's other folders, and removed files.

    Measuring those takes a small share of the time, so their size may be some seconds old.
    """

    def __init__(self) -> None:
        """Measures nothing yet."""
        self._unlisted = 0
        self._removed = 0
        self._measure_at = 0.0

    def total(self, listed: int, unlisted: Iterable[Path], *, exact_above: int) -> int:
        """Gives the bytes of all files.

        Args:
            listed: the bytes of what a scan has found.
            unlisted: the folders that it has passed over.
            exact_above: if the old sizes give more bytes, all is measured again.
        """
        listed += OVERHEAD
        must_be_exact = listed + self._unlisted + self._removed > exact_above
        if must_be_exact or self._removed:  # the host may have killed their holder since
            self._removed = max(openfiles.size_of_removed() - files.folder_limit, 0)
        if must_be_exact or time.monotonic() >= self._measure_at:
            self._measure(unlisted)
        return listed + self._unlisted + self._removed

    def _measure(self, folders: Iterable[Path]) -> None:
        began = time.thread_time()
        walks = (Walk(folder, with_caches=True) for folder in folders)
        found = itertools.islice(itertools.chain.from_iterable(walks), MAX_WALKED)
        self._unlisted = sum(counted(status.st_size) for _, status in found)
        took = time.thread_time() - began
        self._measure_at = 0.0 if took < _QUICK else time.monotonic() + _PAUSE * took
