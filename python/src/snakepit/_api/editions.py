"""Which edition's rules an adapter follows.

Edition 1 infers in several places what an author means, by the code in ``_tools.inferred``.
Edition 2 has a plain rule for each.
"""

from __future__ import annotations

import contextlib
import contextvars
import os
import sys
from types import ModuleType
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

FIRST: Final = 1
NEWEST: Final = 2

VARIABLE: Final = "SNAKEPIT_WORKER_EDITION"
"""The environment variable in which a host passes the knob edition, if that is set."""

_MARK: Final = "__snakepit_edition__"

current: Final = contextvars.ContextVar("edition", default=FIRST)
"""The edition of the tool that is being read or run. Tests have adapters of both editions."""
statements: Final[dict[int, str]] = {}
"""For each edition that the adapter's import has stated, the first module that states it."""
notes: Final[list[str]] = []
"""A sentence for each guess of edition 1 at a worker's start, with what edition 2 would do."""


def edition(number: int) -> None:
    """States by which edition's rules this adapter is written. Call it in the adapter's own file.

    ::

        import snakepit

        snakepit.edition(2)

    The knob ``edition`` does the same for a pool, and the default is 1. If the knob or another
    module states a different edition, the pool doesn't start.

    Raises:
        ValueError: this SDK lacks that edition.
    """
    if not exists(number):
        msg = f"this SDK has the editions {FIRST} to {NEWEST}, and not {number!r}"
        raise ValueError(msg)
    module = sys._getframe(1).f_globals  # noqa: SLF001  documented
    module[_MARK] = number
    statements.setdefault(number, module.get("__name__", ""))


def exists(number: object) -> bool:
    """Reports whether this SDK has an edition."""
    return type(number) is int and FIRST <= number <= NEWEST


def of_pool() -> int | None:
    """Gives the knob edition, or None if that isn't set. A worker knows it before the import."""
    told = os.environ.get(VARIABLE)
    return int(told) if told else None


def stated_for(adapter: object) -> int | None:
    """Gives what a module states, or the module that defines a class, an instance or a tool."""
    module: object = adapter
    if not isinstance(adapter, ModuleType):
        module = sys.modules.get(getattr(adapter, "__module__", ""))
    names = getattr(module, "__dict__", None) or getattr(adapter, "__globals__", {})
    stated: int | None = names.get(_MARK)
    return stated


@contextlib.contextmanager
def following(number: int) -> Iterator[None]:
    """Sets the current edition for a block."""
    before = current.set(number)
    try:
        yield
    finally:
        current.reset(before)


def infers() -> bool:
    """Reports whether the current edition is 1."""
    return current.get() == FIRST
