"""Which edition's rules an adapter follows. Edition 1's guesses are in ``_tools.inferred``.

In these places edition 1 infers from an adapter's code what its author means. Edition 2 has a plain
rule for each.

**A dict for a pydantic model.** It may be taken for the model's own dump, on which no validator or
serializer runs. If that's in doubt, a field goes out raw and the log has an error; with
``check_results`` the call fails. Fields that don't fit a model without validators are sent as they
are. To move to edition 2: return the model in the place of its ``model_dump()``. Correct dicts that
the model refuses, and give a ``Json[…]`` field its text.

**An instance of another model for a model with a ``before`` validator.** The validator may get a
dict in the place of the instance. To move to edition 2: let the validator read an object too, above
all if it masks a field.

**A wrapper with ``*args, **kwargs``.** It gets all arguments by name, with the defaults. If its
code looks like a cache under ``args``, it gets them by place. If it seems to fill an argument, it
doesn't get that default. If it seems to run an event loop, it runs in a thread. To move to edition
2: required arguments come in ``args``, so **give ``@tool(by_name=True)`` to a tool whose wrapper
reads them from ``kwargs``**; a plain ``kwargs.get("user")`` gets them there by itself, and the log
names other such tools. A cache under ``args`` misses optional arguments: bind them with
``inspect.Signature.bind``. Remove a wrapper that calls ``asyncio.run``.

**``self.http_status = …`` in a subclass of ``errors.Error``.** It's taken for the class's own data,
and isn't sent. The same goes for ``http_headers`` and ``http_detail``. To move to edition 2: rename
an attribute that HTTP callers aren't to get.

**A seed in the import, with ``start: fork``.** A seed that looks constant holds, and one that seems
to come from the clock or the process is replaced. For any other the log has an error, and only the
global generators are seeded anew. To move to edition 2: leave out a seed that is meant to vary, or
set it in ``setup``.

**``setup`` and a session's files.** ``setup`` runs before the files arrive. If it seems to have
read or looked for one that then changes, the session's calls fail with ``internal``. Reads by C
code, SQLite, a child process or a listing go unseen. A file that it has written is replaced. To
move to edition 2: let ``setup`` cope with files that exist. Move what is slow to ``@preload``,
since a session's first call now waits for ``setup``.

**Cells of ``builtin:interpreter``.** They run in an imitation of IPython. ``value`` is a ``repr``,
and there are no ``outputs``. To move to edition 2: add ``ipython`` to ``packages``. Define again
the functions of earlier cells that have a magic or a ``!`` line.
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

current: Final = contextvars.ContextVar("edition", default=NEWEST)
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
