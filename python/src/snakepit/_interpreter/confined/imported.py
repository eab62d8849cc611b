"""Looks at the libraries that cells have imported, and imports none."""

from __future__ import annotations

import sys
from typing import Any


def class_of(module: str, name: str) -> Any:
    """Gives a library's class, or without the library a value that isinstance never matches."""
    return getattr(sys.modules.get(module), name, ())
