"""Makes the methods ``show`` of matplotlib and Pillow send a picture, as there is no window."""

from __future__ import annotations

import contextlib
import functools
import importlib
import io
import sys
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_EMPTY_FIGURE: Final = (
    "savefig has saved an empty figure. Figures are closed by plt.show() and at the end of a "
    "notebook's cell, so draw and save in one cell, before plt.show().\n"
)


class Picture(io.BytesIO):
    """Takes a picture for the result, unlike a file of the cell's."""


def prepare(
    imports: Iterable[str], show_figure: Callable[[Any], object], show: Callable[[Any], object]
) -> None:
    """Changes the libraries that a cell may use. show gets the images of Pillow."""
    named = {name.partition(".")[0] for name in imports}
    if not named.isdisjoint({"matplotlib", "pylab"}) or "matplotlib" in sys.modules:
        with contextlib.suppress(ImportError):  # the cell's own import tells
            # plt.show and Figure.show end here, also after matplotlib.use("Agg").
            manager = importlib.import_module("matplotlib.backend_bases").FigureManagerBase
            manager.show = lambda shown: show_figure(shown.canvas.figure)
            _watch_savefig(importlib.import_module("matplotlib.figure").Figure)
    if "PIL" in named or "PIL.Image" in sys.modules:
        with contextlib.suppress(ImportError):
            image = importlib.import_module("PIL.Image").Image
            image.show = lambda shown, *_, **__: show(shown)


def show_open(show: Callable[[Any], object]) -> None:
    """Shows and closes the figures of pyplot, as a notebook does at the end of a cell."""
    pyplot = sys.modules.get("matplotlib.pyplot")
    if pyplot is None or not pyplot.get_fignums():
        return
    try:
        for figure in map(pyplot.figure, pyplot.get_fignums()):
            if not is_empty(figure):
                show(figure)
    finally:
        pyplot.close("all")


def is_empty(figure: Any) -> bool:
    """Tells whether a figure has only its background."""
    return len(figure.get_children()) <= 1


def close(figure: Any) -> None:
    """Makes pyplot forget a figure."""
    if "matplotlib.pyplot" in sys.modules:
        sys.modules["matplotlib.pyplot"].close(figure)


def _watch_savefig(kind: Any) -> None:
    """Makes savefig tell of an empty figure."""
    original = kind.savefig
    if hasattr(original, "is_watched"):
        return

    @functools.wraps(original)
    def savefig(figure: Any, fname: Any, *arguments: Any, **options: Any) -> Any:
        saved = original(figure, fname, *arguments, **options)
        if is_empty(figure) and not isinstance(fname, Picture):
            sys.stderr.write(_EMPTY_FIGURE)
        return saved

    vars(savefig)["is_watched"] = True
    kind.savefig = savefig
