"""Reads the durations that decorators take."""

from __future__ import annotations

import re
from typing import Final

_UNITS: Final = {"us": 1e-6, "ms": 1e-3, "s": 1, "": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}


def seconds_of(value: float | str) -> float | None:
    """Reads a number of seconds, or a text like ``5ms``; None for anything else."""
    found = re.fullmatch(r"(\d*\.?\d+(?:e-\d+)?) *([a-z]*)", str(value).strip().lower())
    if found is None or found[2] not in _UNITS:
        return None
    return float(found[1]) * _UNITS[found[2]]
