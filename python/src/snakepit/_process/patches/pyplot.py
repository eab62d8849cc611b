"""Gives each call its own open figures of pyplot.

pyplot keeps one list of figures for the process, and draws into the last. So a figure that a call
leaves open would take the next caller's lines, and show both callers' data.

A call's list begins with the figures that were opened outside calls, which are the author's. A
thread without a context draws for the call that gave it its work, or else for the only running one.
"""

from __future__ import annotations

import functools
import threading
import weakref
from collections import OrderedDict
from typing import TYPE_CHECKING, Any, Final

from snakepit._api import context
from snakepit._process.patches.borrowed import Borrowed
from snakepit._process.patches.temporary import Patches

if TYPE_CHECKING:
    from collections.abc import Callable

_UNKNOWN_CALL: Final = (
    "pyplot has no current figure in this thread, since several calls run and none has started it; "
    "draw in ctx.thread or a ThreadPoolExecutor, or use the axes of plt.subplots()"
)
_IN_USE: Final = (
    "another call uses pyplot's current figure, which was opened outside the calls; begin with "
    "plt.figure(), or close that figure after the import or setup"
)

_installs: Final[list[Patches]] = []
_job: Final = threading.local()
"""Has the figures for which an executor's thread works now."""


def install() -> None:
    """Changes matplotlib now, or at its import."""
    patches = _installs[0] if _installs else Patches()
    if not _installs:
        patches.after_import("matplotlib._pylab_helpers", lambda module: _replace(patches, module))
    _installs.append(patches)


def uninstall() -> None:
    """Takes back one install. The last one restores matplotlib."""
    patches = _installs.pop()
    if not _installs:
        patches.undo()


def _replace(patches: Patches, module: Any) -> None:
    from concurrent.futures import ThreadPoolExecutor  # noqa: PLC0415  few workers need it

    figures = _Figures(module.Gcf.figs)
    submit: Any = ThreadPoolExecutor.submit
    start = threading.Thread.start

    @functools.wraps(submit)
    def submit_for_call(pool: Any, function: Any, /, *positional: Any, **named: Any) -> Any:
        return submit(pool, figures.carried(function), *positional, **named)

    @functools.wraps(start)
    def start_for_call(thread: threading.Thread) -> None:
        figures.note_start(thread)
        start(thread)

    patches.replace(module.Gcf, "figs", figures)
    patches.replace(module.Gcf, "get_active", staticmethod(figures.current))
    patches.replace(ThreadPoolExecutor, "submit", submit_for_call)
    patches.replace(threading.Thread, "start", start_for_call)
    patches.replace(context, "after_call", figures.end)


class _Open:
    """The managers of the figures that one call has open, by number."""

    def __init__(self) -> None:
        self.managers = OrderedDict[int, Any]()
        self.of_author: dict[int, Any] = {}
        self.borrowed: dict[Any, Borrowed] = {}
        self.is_running = False
        self.of_strangers: dict[int, _Open] = {}
        """The figures of threads that an ended call has started, which may still draw for it."""


class _Figures:
    """Stands for the class attribute in which pyplot keeps the figures' managers."""

    def __init__(self, outside_calls: OrderedDict[int, Any]) -> None:
        self._outside, self._of_unknown_calls = _Open(), _Open()
        self._outside.managers = outside_calls
        self._of_calls = weakref.WeakKeyDictionary[context.Context, _Open]()
        self._running: dict[context.Context | context.LazyContext, _Open] = {}
        self._starters = weakref.WeakKeyDictionary[threading.Thread, _Open]()
        self._borrowers: dict[Any, _Open] = {}

    def __get__(self, _instance: object, _owner: type) -> OrderedDict[int, Any]:
        return self._here().managers

    def current(self) -> Any:
        """Gives the manager of the figure into which pyplot draws; None if none is open."""
        own = self._here()
        if own is self._of_unknown_calls:
            raise RuntimeError(_UNKNOWN_CALL)
        manager: Any = next(reversed(own.managers.values()), None)
        if manager in own.of_author.values() and manager not in own.borrowed:
            if self._borrowers.setdefault(manager, own) is not own:
                raise RuntimeError(_IN_USE)
            own.borrowed[manager] = Borrowed(manager.canvas.figure)
        return manager

    def carried(self, function: Callable[..., Any]) -> Callable[..., Any]:
        """Gives a function that draws for this thread's call in any thread."""
        own = self._of_known_call()
        return function if own is None else functools.partial(_run_for, own, function)

    def note_start(self, thread: threading.Thread) -> None:
        """Makes a new thread draw for this thread's call."""
        own = self._of_known_call()
        if own is not None:
            self._starters[thread] = own

    def end(self, call: context.Context | context.LazyContext) -> None:
        """Gives the author's figures back. The call's own go with its context."""
        own = self._running.pop(call, None)
        if own is None:
            return
        own.is_running = False
        for number, manager in own.of_author.items():
            if own.managers.get(number) is manager:
                del own.managers[number]
            elif self._outside.managers.get(number) is manager:  # the call has closed it
                self._outside.managers.pop(number, None)
        for manager, borrowed in list(own.borrowed.items()):
            borrowed.restore()
            del self._borrowers[manager]

    def _here(self) -> _Open:
        own = self._of_known_call()
        if own is not None:
            return own
        calls = tuple(context.under_way)
        if len(calls) > 1:
            return self._of_unknown_calls
        ended_starter = self._starters.get(threading.current_thread())
        if not calls:
            return ended_starter or self._outside
        own = self._of(calls[0])
        if ended_starter is None:
            return own
        return own.of_strangers.setdefault(threading.get_ident(), _Open())

    def _of_known_call(self) -> _Open | None:
        call = context.running.get()
        if call is not None:
            return self._of(call)
        starter = self._starters.get(threading.current_thread())
        submitter: _Open | None = getattr(_job, "figures", None)
        return submitter or (starter if starter and starter.is_running else None)

    def _of(self, call: context.Context | context.LazyContext) -> _Open:
        key = call if isinstance(call, context.Context) else call.context()
        own = self._of_calls.get(key)
        if own is not None:
            return own
        new = _Open()
        new.of_author = dict(self._outside.managers)
        new.managers.update(new.of_author)
        new.is_running = True
        own = self._running[call] = self._of_calls.setdefault(key, new)
        if call not in context.under_way:
            self.end(call)
        return own


def _run_for(own: _Open, function: Callable[..., Any], /, *positional: Any, **named: Any) -> Any:
    _job.figures = own
    try:
        return function(*positional, **named)
    finally:
        _job.figures = None
