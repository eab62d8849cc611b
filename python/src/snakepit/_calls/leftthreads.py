"""Finds the threads that an adapter's instance has started, and that outlive it."""

from __future__ import annotations

import contextlib
import sys
import threading
import traceback
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

# How long a thread may take to end after the adapter's close, in seconds.
_GRACE: Final = 1.0


class LeftThreads:
    """Such a thread could write the old instance's data over a session's files."""

    def __init__(self) -> None:
        self._started: set[threading.Thread] = set()

    @contextlib.contextmanager
    def noting(self) -> Iterator[None]:
        """Notes the threads that start during a block."""
        before = set(threading.enumerate())
        try:
            yield
        finally:
            self._started |= set(threading.enumerate()) - before

    def survivor(self) -> str | None:
        """Gives the name of one that is still running after a short wait."""
        for thread in self._started:
            if not _is_of_sdk(thread):
                thread.join(_GRACE)
                if thread.is_alive():
                    return thread.name
        return None


def _is_of_sdk(thread: threading.Thread) -> bool:
    """Judges by the function with which it has begun."""
    top = sys._current_frames().get(thread.ident or 0)  # noqa: SLF001  documented
    frames = [frame for frame, _ in traceback.walk_stack(top)] if top else []
    modules = (str(frame.f_globals.get("__name__")) for frame in reversed(frames))
    return next((name for name in modules if name != "threading"), "").startswith("snakepit.")
