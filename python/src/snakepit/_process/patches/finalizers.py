"""Repeats an interrupt that was raised in a finalizer or a weak reference's callback.

The garbage collector runs those in any thread. Python hands their exceptions to
``sys.unraisablehook``, and the tool would go on.
"""

from __future__ import annotations

import _thread
import sys
import threading
from typing import TYPE_CHECKING, Any, Final

from snakepit._calls import interrupt
from snakepit.errors import Cancelled

if TYPE_CHECKING:
    from collections.abc import Callable

_tokens: Final[dict[int, interrupt.Token]] = {}
"""The token that was last asked to interrupt each thread."""


def install() -> None:
    """Has each interrupt set the hook, since other code may replace the hook at any time."""
    interrupt.watchers.append(_watch)


def uninstall() -> None:
    """Takes back one install. The last one restores the hook, unless another has replaced it."""
    interrupt.watchers.remove(_watch)
    if not interrupt.watchers:
        _tokens.clear()
        if isinstance(sys.unraisablehook, _Hook):
            sys.unraisablehook = sys.unraisablehook.earlier


def _watch(token: interrupt.Token) -> None:
    _tokens[token.thread] = token
    if not isinstance(sys.unraisablehook, _Hook):
        sys.unraisablehook = _Hook(sys.unraisablehook)


class _Hook:
    def __init__(self, earlier: Callable[[Any], object]) -> None:
        self.earlier = earlier

    def __call__(self, unraisable: Any) -> None:
        token = _tokens.get(threading.get_ident())
        if unraisable.exc_type is Cancelled and token is not None and token.armed:
            _thread.start_new_thread(token.repeat, ())  # it takes no lock that this thread may hold
        else:
            self.earlier(unraisable)
