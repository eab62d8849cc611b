"""Lets a setup that is written for an empty folder run on a session's files."""

from __future__ import annotations

import contextlib
import os
import sys
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator


@contextlib.contextmanager
def skipped_below(folder: Path) -> Iterator[None]:
    """Makes ``mkdir`` and SQLite's ``CREATE TABLE`` do nothing for what exists in a folder."""
    with contextlib.ExitStack() as undo:
        _wrap(undo, os, "mkdir", partial(_mkdir, folder))
        for module in filter(None, map(sys.modules.get, ("sqlite3", "sqlite3.dbapi2"))):
            _wrap(undo, module, "connect", partial(_connect, undo))
        yield


def _wrap(
    undo: contextlib.ExitStack, owner: object, name: str, wrapper: Callable[..., Any]
) -> None:
    original = getattr(owner, name)
    undo.callback(setattr, owner, name, original)
    setattr(owner, name, partial(wrapper, original))


def _mkdir(folder: Path, mkdir: Callable[..., None], path: Any, *more: Any, **named: Any) -> None:
    try:
        mkdir(path, *more, **named)
    except FileExistsError:
        found = Path(os.fsdecode(path)).resolve()
        if not found.is_dir() or not found.is_relative_to(folder.resolve()):
            raise


def _connect(undo: contextlib.ExitStack, connect: Any, *positional: Any, **named: Any) -> Any:
    sqlite3, connection = sys.modules["sqlite3"], connect(*positional, **named)
    tables: list[str] = []
    with contextlib.suppress(sqlite3.Error):  # setup's own statement then gets that error
        tables += (name for (name,) in connection.execute("select name from sqlite_master"))

    def authorize(action: int, name: str | None, *_: object) -> Any:
        exists = action == sqlite3.SQLITE_CREATE_TABLE and name in tables
        return sqlite3.SQLITE_IGNORE if exists else sqlite3.SQLITE_OK

    connection.set_authorizer(authorize)
    undo.callback(tables.clear)  # the connection may be closed, or another thread's
    return connection
