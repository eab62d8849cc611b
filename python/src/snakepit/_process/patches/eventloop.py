"""Lets ``asyncio.get_event_loop()`` make a loop in a tool's thread, as it does in the main thread.

With one slot a ``def`` tool runs on the main thread, and more slots mustn't change what it does.
A loop takes three descriptors, so a thread gets one only when it asks.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import sys
import threading
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_thread: Final = threading.local()
# From this version on, the main thread gets no loop by itself either.
_WITHOUT_IMPLICIT_LOOP: Final = (3, 14)

_lock: Final = threading.Lock()
# Guarded by the lock.
_users = 0
_extended: Final[list[tuple[Any, object]]] = []  # each policy, with the method that it has got


def install() -> None:
    """Lets on_demand extend asyncio's policy, which other code may replace at any time."""
    global _users  # noqa: PLW0603  the process has one policy
    with _lock:
        _users += 1


def uninstall() -> None:
    """Takes back one install. The last one gives each policy its own method back."""
    global _users  # noqa: PLW0603  as above
    with _lock:
        _users -= 1
        while not _users and _extended:
            policy, method = _extended.pop()
            if vars(policy).get("get_event_loop") is method:
                del policy.get_event_loop


@contextlib.contextmanager
def on_demand() -> Iterator[None]:
    """Gives this thread an event loop if the block asks for one, and closes it afterwards."""
    if sys.version_info < _WITHOUT_IMPLICIT_LOOP:
        _extend(asyncio.get_event_loop_policy())
    _thread.loop = None
    try:
        yield
    finally:
        loop = vars(_thread).pop("loop")
        if loop is not None and not loop.is_running():
            loop.close()


def _extend(policy: Any) -> None:
    """Changes the policy in place: it has the other threads' loops, and may be the adapter's."""
    with _lock:
        if _users and "get_event_loop" not in vars(policy):
            policy.get_event_loop = functools.partial(_current_or_new, policy.get_event_loop)
            _extended.append((policy, policy.get_event_loop))


def _current_or_new(current: Callable[[], asyncio.AbstractEventLoop]) -> asyncio.AbstractEventLoop:
    try:
        return current()
    except RuntimeError:
        if not hasattr(_thread, "loop") or _thread.loop is not None:
            raise
    loop = _thread.loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    return loop
