"""Tools that need the worker's folders."""

import multiprocessing
import os
from pathlib import Path

from snakepit import Context, tool


@tool
def pid() -> int:
    return os.getpid()


@tool
def crash() -> None:
    os._exit(1)


@tool
def managed() -> list[int]:
    """A manager listens on a socket in the temporary folder."""
    with multiprocessing.get_context("fork").Manager() as manager:
        return list(manager.list([1, 2]))


@tool
def scratch(ctx: Context) -> str:
    (ctx.tempdir / "note").write_text("kept")
    return (ctx.tempdir / "note").read_text()


@tool
def keep(name: str) -> list[str]:
    """Makes a file in the working folder, and lists that."""
    Path(name).touch()
    return sorted(path.name for path in Path().iterdir())


@tool
def remember(ctx: Context, word: str) -> list[str]:
    words = ctx.session.memory.setdefault("words", [])
    words.append(word)
    return words
