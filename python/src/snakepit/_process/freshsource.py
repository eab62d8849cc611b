"""Keeps a worker from caching the bytecode of a file that has just been saved.

Python takes cached bytecode while its source has the same size and the same time in whole seconds.
After a second save within that second, a reload would run the code of the first.
"""

from __future__ import annotations

from importlib.machinery import SourceFileLoader
from importlib.util import MAGIC_NUMBER
from time import time  # an adapter may replace time.time
from typing import Any, Final

# PEP 552: bytecode with these first bytes goes on with its source's time.
_CHECKED_BY_TIME: Final = MAGIC_NUMBER + bytes(4)
# The second of the save, and as long again to compile the file.
_FRESH_SECONDS: Final = 2


def install() -> None:
    """Has later imports leave the bytecode of such a file unwritten."""
    set_data = SourceFileLoader.set_data

    def set_unless_fresh(loader: SourceFileLoader, path: str, data: bytes, **options: int) -> None:
        if not _has_fresh_source(data):
            set_data(loader, path, data, **options)

    loader_class: Any = SourceFileLoader
    loader_class.set_data = set_unless_fresh


def _has_fresh_source(bytecode: bytes) -> bool:
    if bytecode[:8] != _CHECKED_BY_TIME:
        return False
    saved = int.from_bytes(bytecode[8:12], "little")
    return abs(time() - saved) < _FRESH_SECONDS
