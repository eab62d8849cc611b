"""Lets DuckDB's databases in memory work in a standby, which lacks their threads.

A query's caller does the work of missing threads, but not of those for reading files. And the end
of a database joins its threads, whose stacks the C library has reused or unmapped by then.
"""

from __future__ import annotations

import contextlib
import gc
import itertools
import sys
from typing import Any, Final

from snakepit._interpreter.confined import background

_HAVE_GC: Final = 1 << 14

_pins: Final[dict[int, object]] = {}  # further connections, by their ids


class Readers:
    """Ends the threads that read files, before a standby is forked."""

    def __init__(self) -> None:
        """Begins without a database."""
        self._threads: int | None = None

    def end(self) -> None:
        """Searches the heap only if the number of threads has changed."""
        if "duckdb" not in sys.modules or background.has_python_threads():
            return
        if background.count_threads() not in (1, self._threads):
            for connection in _connections():
                with contextlib.suppress(Exception):  # it's closed, or its version has none
                    connection.cursor().execute("set async_threads = 0")
        self._threads = background.count_threads()


def pin_databases() -> None:
    """Opens a connection that no cell can close to each database, so that none of them ends."""
    for connection in _connections():
        with contextlib.suppress(Exception):  # it's closed
            # A connection closes its cursors, but finds no cursor of one that is gone.
            pin = connection.cursor().cursor()
            _pins[id(pin)] = pin


def _connections() -> list[Any]:
    duckdb: Any = sys.modules.get("duckdb")
    found = []
    with contextlib.suppress(Exception):  # it's missing, or is a session's own module
        found += _objects_of(duckdb.DuckDBPyConnection)
        found.append(duckdb.default_connection())  # it has no object of Python before that
    return [connection for connection in found if id(connection) not in _pins]


def _objects_of(kind: type) -> list[Any]:
    """Also looks into dicts, since the collector doesn't track the objects of each version."""
    tracked = gc.get_objects()
    dicts = [] if kind.__flags__ & _HAVE_GC else [found for found in tracked if type(found) is dict]
    candidates = itertools.chain(tracked, *(found.values() for found in dicts))
    return list({id(found): found for found in candidates if type(found) is kind}.values())
