"""Libraries that turn threads into greenlets, in which a worker's threads block each other."""

from __future__ import annotations

import sys
from typing import Final

from snakepit._api.tool import DefinitionError

_GEVENT: Final = (
    "gevent has replaced Python's threads, and a worker needs real ones; "
    # gevent's queues don't work between real threads, as in a ThreadPoolExecutor.
    "call monkey.patch_all(thread=False, queue=False, subprocess=False, os=False) instead"
)
_EVENTLET: Final = (
    "eventlet has replaced Python's threads or its select, and a worker needs the real ones; "
    "name what to patch, as in monkey_patch(socket=True, time=True)"
)


def refusal() -> str:
    """Says which library has replaced threads, and what to do; empty if none has."""
    gevent = sys.modules.get("gevent.monkey")
    if gevent is not None and gevent.is_module_patched("threading"):
        return _GEVENT
    eventlet = sys.modules.get("eventlet.patcher")
    # Its module select lacks poll.
    if eventlet is not None and any(map(eventlet.is_monkey_patched, ("thread", "select"))):
        return _EVENTLET
    return ""


def refuse() -> None:
    """Ends a start that would hang.

    Raises:
        DefinitionError: a library has replaced threads.
    """
    if why := refusal():
        raise DefinitionError(why)
