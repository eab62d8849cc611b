"""The logs that SQLite and DuckDB keep beside a database. It isn't whole without them."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from pathlib import Path

HEAD: Final = 16
"""So many bytes tell a database."""
OF_SQLITE: Final = ("-wal", "-journal")
"""What the names of its logs add to the database's."""


def is_sqlite(head: bytes) -> bool:
    """Tells whether a file that begins with head is a database of SQLite."""
    return head.startswith(b"SQLite format 3\0")


def is_duckdb(head: bytes) -> bool:
    """Tells whether a file that begins with head is a database of DuckDB."""
    return head[8:12] == b"DUCK"


def beside(path: Path, head: bytes) -> list[Path]:
    """Gives the logs of a file that begins with head; none if it's no database."""
    ends: tuple[str, ...] = ()
    if is_sqlite(head):
        ends = OF_SQLITE
    elif is_duckdb(head):
        ends = (".wal",)
    logs = [path.with_name(path.name + end) for end in ends]
    return [log for log in logs if os.path.isfile(log)]  # noqa: PTH113  its name may be too long


def has_changes(log: Path) -> bool:
    """SQLite ends a log by emptying it, or by zeroing its header."""
    with log.open("rb") as file:
        return any(file.read(HEAD))
