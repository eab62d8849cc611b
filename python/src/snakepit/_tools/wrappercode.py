"""Reads from a wrapper's code what its signature doesn't tell.

Each test looks for a few usual forms. A wrapper in which it finds none is called like any function.
"""

from __future__ import annotations

import dis
import inspect
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

_HAVE_RUN: Final = frozenset({"asyncio", "anyio", "trio", "uvloop", "Runner"})
_RUN_A_LOOP: Final = frozenset({"run_until_complete", "async_to_sync", "AsyncToSync"})
_ASK_FOR_THE_LOOP: Final = frozenset(
    {"get_running_loop", "is_running", "nest_asyncio", "to_thread", "run_in_executor"}
)


def fills_keywords(function: Any) -> bool:
    """Reports whether a wrapper gives arguments that its ``**kwargs`` lack.

    The forms are ``kwargs.setdefault(…)``, ``"x" in kwargs``, ``defaults | kwargs``,
    ``{**defaults, **kwargs}`` and ``f(x=…, **kwargs)``.
    """
    for before, after in _around_keywords(function):
        step = after[0]
        if step.argval == "setdefault" or step.argrepr == "|":
            return True
        if step.opname in ("CONTAINS_OP", "DICT_UPDATE"):
            return True
        if step.opname == "DICT_MERGE" and before.opname.endswith("_MAP") and before.arg:
            return True
    return False


def indexes_keywords(function: Any) -> bool:
    """Reports whether a wrapper reads ``kwargs[…]``, and so counts on getting the defaults."""
    steps = (step for _, after in _around_keywords(function) for step in after)
    return any(step.opname == "BINARY_SUBSCR" or step.argrepr == "[]" for step in steps)


def _around_keywords(function: Any) -> Iterator[tuple[dis.Instruction, list[dis.Instruction]]]:
    """Gives the instruction before each use of ``**kwargs``, and the two after it."""
    name = inspect.getargs(function.__code__).varkw or "kwargs"  # wrapt passes them as a dict
    steps = list(dis.get_instructions(function.__code__))
    for i, step in enumerate(steps[:-1]):
        loaded = step.argval if type(step.argval) is tuple else (step.argval,)
        if step.opname.startswith(("LOAD_FAST", "LOAD_DEREF")) and name in loaded:
            yield steps[i - 1], steps[i + 1 : i + 3]


def runs_a_loop(function: Any, depth: int = 2) -> bool:
    """Reports whether a wrapper runs an event loop itself, which it can't do on a running one."""
    used = {*function.__code__.co_names, *function.__code__.co_freevars}
    if used & _ASK_FOR_THE_LOOP:
        return False
    if used & _RUN_A_LOOP or ("run" in used and used & _HAVE_RUN):
        return True
    helpers = [function.__globals__.get(name) for name in used] if depth else []
    return any(inspect.isfunction(f) and _helper_runs_a_loop(f, depth - 1) for f in helpers)


def _helper_runs_a_loop(function: Any, depth: int) -> bool:
    if function.__name__ == "run" and str(function.__module__).partition(".")[0] in _HAVE_RUN:
        return True
    return not inspect.iscoroutinefunction(function) and runs_a_loop(function, depth)
