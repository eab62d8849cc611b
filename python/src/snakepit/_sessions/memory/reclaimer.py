"""Gives the memory of dropped dicts back to the system."""

from __future__ import annotations

import contextlib
import ctypes
import gc
import math
import threading
import time
from typing import Final

# These are bytes of checkpoints. Small objects take some ten times that while they are alive.
_MIN_DROPPED: Final = 4 << 20
_MUCH_DROPPED: Final = 32 << 20
# A collection stops all calls. The pause before the next one is so many times its duration.
_PAUSE: Final = 200
_PAUSE_AFTER_MUCH: Final = 20


class Reclaimer:
    """Collects cycles and trims the heap once enough was dropped, in a small share of the time.

    Large arrays outside of cycles need neither: they go with their last reference.
    """

    def __init__(self) -> None:
        """Starts nothing yet."""
        self._lock = threading.Lock()
        # Guarded by the lock.
        self._dropped = 0
        self._timer: threading.Timer | None = None
        self._due = math.inf
        self._last_end = 0.0
        self._last_duration = 0.0

    def note(self, size: int | None) -> None:
        """Notes a dropped dict by the size of its last checkpoint, or None if it had none."""
        with self._lock:
            self._dropped += _MIN_DROPPED if size is None else size
            if self._dropped < _MIN_DROPPED:
                return
            pause = _PAUSE if self._dropped < _MUCH_DROPPED else _PAUSE_AFTER_MUCH
            due = self._last_end + pause * self._last_duration
            if due > time.monotonic():
                self._schedule(due)
                return
        self._collect()

    def _schedule(self, due: float) -> None:
        if due >= self._due:
            return
        timer = threading.Timer(due - time.monotonic(), self._collect)
        timer.name, timer.daemon = "memory-reclaim", True
        with contextlib.suppress(RuntimeError):  # without a thread, a later drop collects
            timer.start()
            self._cancel()
            self._timer, self._due = timer, due

    def _cancel(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._due = None, math.inf

    def _collect(self) -> None:
        with self._lock:
            self._cancel()
            self._dropped = 0
        began = time.thread_time()
        gc.collect()
        with contextlib.suppress(AttributeError):  # only glibc has it
            ctypes.CDLL(None).malloc_trim(0)
        with self._lock:
            self._last_end, self._last_duration = time.monotonic(), time.thread_time() - began
