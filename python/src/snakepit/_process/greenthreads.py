"""Libraries that turn threads into greenlets, in which a worker's threads block each other."""

from __future__ import annotations

import sys
from typing import Final

from snakepit._api.tool import DefinitionError

_REFUSAL: Final = "{} has replaced Python's threads, and a worker needs real ones; call {} instead"


def refusal() -> str:
    """Says which library has replaced threads, and what to do; empty if none has."""
    gevent = sys.modules.get("gevent.monkey")
    if gevent is not None and gevent.is_module_patched("threading"):
        return _REFUSAL.format("gevent", "monkey.patch_all(thread=False)")
    eventlet = sys.modules.get("eventlet.patcher")
    if eventlet is not None and eventlet.is_monkey_patched("thread"):
        return _REFUSAL.format("eventlet", "monkey_patch(thread=False)")
    return ""


def refuse() -> None:
    """Ends a start that would hang.

    Raises:
        DefinitionError: a library has replaced threads.
    """
    if why := refusal():
        raise DefinitionError(why)
