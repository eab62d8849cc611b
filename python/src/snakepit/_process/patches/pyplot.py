"""Gives each call its own open figures of pyplot.

pyplot keeps one list of figures for the process, and draws into the last. So a figure that a call
leaves open would take the next caller's lines, and show both callers' data.
"""

from __future__ import annotations

import weakref
from collections import OrderedDict
from typing import Any, Final

from snakepit._api import context
from snakepit._process.patches.temporary import Patches

_installs: Final[list[Patches]] = []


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
    patches.replace(module.Gcf, "figs", _Figures(module.Gcf.figs))


class _Figures:
    """Stands for the class attribute in which pyplot keeps the figures' managers."""

    def __init__(self, outside_calls: OrderedDict[int, Any]) -> None:
        self._outside_calls = outside_calls
        self._of_calls = weakref.WeakKeyDictionary[context.Context, OrderedDict[int, Any]]()

    def __get__(self, _instance: object, _owner: type) -> OrderedDict[int, Any]:
        if context.running.get() is None:
            return self._outside_calls
        return self._of_calls.setdefault(context.current(), OrderedDict())
