"""Takes what a call has drawn through pyplot out of a figure that all calls share."""

from __future__ import annotations

import contextlib
from typing import Any, Final

# A limit turns the automatic one off, so it's put back before that.
_VIEW: Final = ("xscale", "yscale", "xlim", "ylim", "autoscalex_on", "autoscaley_on")


class Borrowed:
    """What a figure had when a call first reached it as pyplot's current one."""

    def __init__(self, figure: Any) -> None:
        self._children = {owner: set(owner.get_children()) for owner in (figure, *figure.axes)}
        self._axes = {axes: [_Axis(axes.xaxis), _Axis(axes.yaxis)] for axes in figure.axes}
        self._containers = {axes: list(axes.containers) for axes in figure.axes}
        self._views = {axes: {name: _get(axes, name) for name in _VIEW} for axes in figure.axes}
        labels = (axis.label for axes in figure.axes for axis in (axes.xaxis, axes.yaxis))
        parts = (*labels, *(part for known in self._children.values() for part in known))
        self._texts = {part: part.get_text() for part in parts if hasattr(part, "set_text")}

    def restore(self) -> None:
        """Removes the lines, texts, ticks and other parts that have come since."""
        changed = [owner for owner, known in self._children.items() if _prune(owner, known)]
        for axes, both in self._axes.items():
            with contextlib.suppress(Exception):  # matplotlib's failure mustn't keep a call open
                axes.containers[:] = self._containers[axes]  # a legend lists bars from there
                for name, value in self._views[axes].items():
                    if _get(axes, name) != value:
                        getattr(axes, f"set_{name}")(value)
                _reset(axes, both, has_lost_parts=axes in changed)
        for part, text in self._texts.items():
            part.set_text(text)


def _get(axes: Any, name: str) -> Any:
    return getattr(axes, f"get_{name}")()


class _Axis:
    def __init__(self, axis: Any) -> None:
        self.axis, self.units = axis, axis.units
        self.locator, self.formatter = axis.get_major_locator(), axis.get_major_formatter()


def _prune(owner: Any, known: set[Any]) -> bool:
    """Removes the new parts of a figure or of axes, and reports whether there were any."""
    added = [part for part in owner.get_children() if part not in known]
    for part in added:
        with contextlib.suppress(Exception):  # a title can't be removed, nor a part twice
            if hasattr(part, "set_text"):
                part.set_text("")
            part.remove()
    return bool(added)


def _reset(axes: Any, both: list[_Axis], *, has_lost_parts: bool) -> None:
    if any(before.axis.units is not before.units for before in both):
        axes.clear()  # nothing else makes an axis forget the names of categories
        return
    for before in both:
        if before.axis.get_major_locator() is not before.locator:
            before.axis.set_major_locator(before.locator)
        if before.axis.get_major_formatter() is not before.formatter:
            before.axis.set_major_formatter(before.formatter)
    if has_lost_parts:
        axes.relim()
        axes.autoscale_view()
