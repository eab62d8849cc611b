"""Figures of matplotlib as files."""

from __future__ import annotations

import contextlib
import io
import sys
from typing import Any, Final

from snakepit._values.libraries import imported

_MAX_OPEN: Final = 16
"""An endless stream may make a figure for each chunk, and pyplot warns above 20."""
_FORMATS: Final = {
    "image/jpeg": "jpg",
    "image/webp": "webp",
    "image/tiff": "tiff",
    "image/svg+xml": "svg",
    "application/pdf": "pdf",
}


def may_exist() -> bool:
    """Tells quickly whether a result may have a figure."""
    return "matplotlib.figure" in sys.modules


def figure_of(value: Any) -> Any:
    """Gives the figure of a figure, of axes, or of an array of one figure's axes; else None."""
    library = imported("matplotlib.figure")
    if library is None:
        return None
    if type(value) is imported("numpy").ndarray and value.dtype.kind == "O":
        found = {_whole(library, item) for item in value.flat}
        return found.pop() if len(found) == 1 else None
    return _whole(library, value)


def _whole(library: Any, value: Any) -> Any:
    is_axes = isinstance(value, getattr(imported("matplotlib.axes"), "Axes", ()))
    if is_axes:
        value = value.figure  # The plots of pandas and seaborn return their axes.
    is_figure = isinstance(value, getattr(library, "FigureBase", ()))
    return value.figure if is_figure else None  # A subfigure names the whole, and a figure itself.


def as_file(figure: Any, number: int, media_type: str) -> dict[str, Any]:
    """Draws a figure in the form of a ``snakepit.File``. The numbers of a result begin at 1."""
    suffix, content = _FORMATS.get(media_type, "png"), io.BytesIO()
    figure.savefig(content, format=suffix, bbox_inches=_frame_of(figure))
    name = "figure" if number == 1 else f"figure-{number}"
    return {"$file": f"{name}.{suffix}", "content": content.getvalue()}


def _frame_of(figure: Any) -> Any:
    """Gives a larger box if a legend or a label is beside the figure; None: the usual box.

    The box grows by at most the figure's size on each side, since data can put a text anywhere.
    """
    box = imported("matplotlib.transforms").Bbox
    own, content = figure.bbox_inches, figure.get_tightbbox()
    if all(own.contains(*corner) for corner in content.corners()):
        return None
    return box.intersection(box.union([own, content.padded(0.1)]), own.expanded(3, 3))


def note(sent: list[Any], figure: Any) -> None:
    """Adds a figure to those that a call has sent, and closes the oldest of too many.

    So a stream can go on drawing only into the last _MAX_OPEN figures that it has yielded.
    """
    if figure in sent:
        sent.remove(figure)
    sent.append(figure)
    close(sent, keep=_MAX_OPEN)


def close(sent: list[Any], keep: int = 0) -> None:
    """Makes pyplot forget figures, and so frees them."""
    pyplot = imported("matplotlib.pyplot")
    while len(sent) > keep:
        figure = sent.pop(0)
        if pyplot is not None:
            with contextlib.suppress(Exception):  # A backend's failure mustn't keep a call open.
                pyplot.close(figure)
