"""Stops DuckDB's threads between the cells, so that a standby can start its own.

A database whose threads a fork has lost waits for ever when it reads Parquet, and crashes when it's
closed.
"""

from __future__ import annotations

import contextlib
import gc
import itertools
import sys
import time
import weakref
from typing import TYPE_CHECKING, Any, Final

from snakepit._interpreter.confined import background

if TYPE_CHECKING:
    from collections.abc import Callable

# With these values a database has no thread of its own.
_WITHOUT_THREADS: Final = {"threads": 1, "async_threads": 0}
_HAVE_GC: Final = 1 << 14
_LOOKS: Final = 10
_PAUSE: Final = 0.001


class DuckThreads:
    """Knows a connection to each database, and keeps none of them alive during a cell."""

    def __init__(self) -> None:
        """Begins without a database."""
        self.has_failed = False
        """A database has kept its threads, as with lock_configuration."""
        self._connections: list[Callable[[], Any]] = []
        self._restarts: list[tuple[Any, str]] = []  # cursors, each with a statement
        self._other_threads: int | None = 1  # so many were left at the last stop

    def stop(self) -> None:
        """Searches the heap only if the known databases don't explain the number of threads."""
        duckdb = sys.modules.get("duckdb")
        if duckdb is None or self._restarts or background.has_python_threads():
            return
        self.has_failed = False
        self._connections = list(filter(self._stop, self._connections))
        if _settled_count(self._other_threads) not in (1, self._other_threads):
            with contextlib.suppress(Exception):  # it may be a session's own module
                self._search(duckdb)
        self._other_threads = background.count_threads()

    def restart(self) -> None:
        """Gives each database the threads that it had."""
        while self._restarts:
            cursor, statement = self._restarts.pop()
            with contextlib.suppress(Exception):  # the database works without threads too
                cursor.execute(statement)

    def _search(self, duckdb: Any) -> None:
        found = map(weakref.ref, _objects_of(duckdb.DuckDBPyConnection))
        self._connections += filter(self._stop, found)
        # The default connection has no object of Python, and asking for it may open it.
        if _settled_count(1) != 1 and self._stop(duckdb.default_connection):
            self._connections.append(duckdb.default_connection)
            _settled_count(1)

    def _stop(self, connection: Callable[[], Any]) -> bool:
        """Tells whether a connection's database had threads."""
        had_threads = False
        for name, least in _WITHOUT_THREADS.items():
            with contextlib.suppress(Exception):  # it's closed, or its version lacks the setting
                cursor = connection().cursor()  # the cells' transactions and results stay
                (value,) = cursor.execute(f"select current_setting('{name}')").fetchall()[0]
                if value > least:
                    had_threads = True
                    self._set(cursor, name, least, value)
        return had_threads

    def _set(self, cursor: Any, name: str, for_now: int, later: int) -> None:
        try:
            cursor.execute(f"set {name} = {for_now}")
        except Exception:  # noqa: BLE001  DuckDB's classes aren't imported here
            self.has_failed = True
        else:
            self._restarts.append((cursor, f"set {name} = {later}"))


def _objects_of(kind: type) -> list[Any]:
    """Also looks into dicts, since the collector doesn't track the objects of each version."""
    tracked = gc.get_objects()
    dicts = [] if kind.__flags__ & _HAVE_GC else [found for found in tracked if type(found) is dict]
    candidates = itertools.chain(tracked, *(found.values() for found in dicts))
    return [found for found in candidates if type(found) is kind]


def _settled_count(expected: int | None) -> int | None:
    """Counts the threads. One that has been joined is still listed for a moment."""
    for _ in range(_LOOKS):
        if background.count_threads() in (1, expected):
            break
        time.sleep(_PAUSE)
    return background.count_threads()
