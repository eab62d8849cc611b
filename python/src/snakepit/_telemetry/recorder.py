"""Keeps an adapter's measurements, events and spans until they are reported, within bounds."""

from __future__ import annotations

import os
import threading
from bisect import bisect_left
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import msgspec

if TYPE_CHECKING:
    from collections.abc import Callable

MAX_DECLARED: Final = 128
MAX_SERIES: Final = 2000
"""Of one metric, between two reports."""
MAX_ALL_SERIES: Final = 10_000
MAX_QUEUED: Final = {"events": 100, "spans": 2048}

Entry = tuple[str, dict[str, object]]
"""The name of a list in a report (proto/LANE.md), and one of its items."""


def text(value: object, limit: int) -> str:
    """Gives a value as text of at most so many bytes of UTF-8."""
    short = str(value)[:limit]
    if short.isascii():
        return short
    return short.encode(errors="replace")[:limit].decode(errors="ignore")


@dataclass(frozen=True, slots=True)
class Declaration:
    """A metric or an event, with the only labels that it may have."""

    type: str
    name: str
    labels: tuple[str, ...]
    unit: str = ""
    description: str = ""
    bounds: tuple[float, ...] = ()


class _Series(msgspec.Struct):
    value: float
    counts: list[int]
    changed: bool = True


class Recorder:
    """Holds what hasn't been reported yet. Any thread may use it."""

    def __init__(self) -> None:
        self.used = False
        self.on_first_use: Callable[[], object] = lambda: None
        self._lock = threading.RLock()  # a finalizer or a signal's handler may measure too
        # Guarded by the lock.
        self._declared: dict[str, Declaration] = {}
        # By name and label values. None stands for the overflow series.
        self._series: dict[str, dict[tuple[str, ...] | None, _Series]] = {}
        self._size = 0
        self._queued: dict[str, list[dict[str, object]]] = {"events": [], "spans": []}
        self._dropped = 0

    def after_fork(self) -> None:
        """Lets go of the parent's lock and of its reporter."""
        self._lock = threading.RLock()
        self.on_first_use = lambda: None

    def declare(self, new: Declaration) -> bool:
        """Adds a declaration; False: there are too many.

        Raises:
            ValueError: the name was declared in another way.
        """
        self._note_use()
        with self._lock:
            if new.name not in self._declared and len(self._declared) >= MAX_DECLARED:
                return False
            old = self._declared.setdefault(new.name, new)
            self._series.setdefault(new.name, {})
        if old != new:
            msg = f"{new.name} is declared already, in another way: {old}"
            raise ValueError(msg)
        return True

    def measure(self, metric: Declaration, labels: tuple[str, ...], value: float) -> None:
        """Takes a measurement of a declared metric."""
        with self._lock:
            series = self._series[metric.name].get(labels) or self._new_series(metric, labels)
            series.value = value if metric.type == "gauge" else series.value + value
            series.changed = True
            if series.counts:
                series.counts[bisect_left(metric.bounds, value)] += 1

    def _new_series(self, metric: Declaration, labels: tuple[str, ...]) -> _Series:
        known = self._series[metric.name]
        new = _Series(0.0, [0] * (len(metric.bounds) + 1) if metric.type == "histogram" else [])
        if known and (len(known) >= MAX_SERIES or self._size >= MAX_ALL_SERIES):
            self._dropped += 1
            return known.setdefault(None, new)
        self._size += 1
        return known.setdefault(labels, new)

    def queue(self, kind: str, item: dict[str, object]) -> None:
        """Takes one of "events" or "spans"."""
        self._note_use()
        with self._lock:
            if len(self._queued[kind]) < MAX_QUEUED[kind]:
                self._queued[kind].append(item)
            else:
                self._dropped += 1

    def drop(self, count: int = 1) -> None:
        """Counts items that are lost, or that are reported only in part."""
        with self._lock:
            self._dropped += count

    def take(self, *, all_gauges: bool = False) -> tuple[list[Entry], int]:
        """Gives what is new, and how much was dropped. Gauges are kept, for a later host."""
        with self._lock:
            queued, self._queued = self._queued, {"events": [], "spans": []}
            entries = [(kind, item) for kind, items in queued.items() for item in items]
            for metric in list(self._declared.values()):
                known = self._series.get(metric.name, {})
                if metric.type != "gauge":
                    self._series[metric.name] = {}
                for labels, series in list(known.items()):
                    if series.changed or all_gauges:
                        series.changed = False
                        entries.append(("points", _point(metric, labels, series)))
            self._size = sum(map(len, self._series.values()))
            dropped, self._dropped = self._dropped, 0
        return entries, dropped

    def _note_use(self) -> None:
        if not self.used:
            self.used = True
            self.on_first_use()


def _point(metric: Declaration, labels: tuple[str, ...] | None, of: _Series) -> dict[str, object]:
    return {
        "name": metric.name,
        "type": metric.type,
        "unit": metric.unit,
        "description": metric.description,
        "labels": dict(zip(metric.labels, labels or (), strict=False)),
        "overflow": labels is None,
        "value": of.value,
        "bounds": list(metric.bounds),
        "counts": of.counts,
    }


recorder: Final = Recorder()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=recorder.after_fork)
