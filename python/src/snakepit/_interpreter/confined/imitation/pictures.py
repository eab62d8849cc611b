"""Finds the pictures of a cell: figures of matplotlib, images of Pillow, and what has a PNG."""

from __future__ import annotations

import array
import base64
import contextlib
import hashlib
import importlib
import math
import sys
import weakref
from typing import TYPE_CHECKING, Any, Final

from snakepit._interpreter.confined import display, figures
from snakepit._interpreter.confined.imported import class_of
from snakepit._interpreter.messages import MAX_PICTURE, Picture

if TYPE_CHECKING:
    from snakepit._interpreter.confined.hostlink import HostLink

_MODES_OF_PNG: Final = ("1", "L", "LA", "P", "RGB", "RGBA", "I;16")
_PICTURE_TYPES: Final = ("image/png", "image/jpeg")


class Pictures:
    """Sends each picture at once, so that a later crash doesn't lose it."""

    def __init__(self, link: HostLink) -> None:
        """Takes the way to the worker."""
        self._link = link
        self._left_out: list[str] = []
        self._displayed: weakref.WeakKeyDictionary[Any, bytes] = weakref.WeakKeyDictionary()
        self.keeps_figures = False
        """Figures stay open until they are shown, as at Python's own prompt."""

    def prepare(self, imports: list[str]) -> None:
        """Makes the methods ``show`` send pictures, in the libraries that a cell may use."""
        figures.prepare(imports, self._show_and_close, self.display)
        if "IPython" in {name.partition(".")[0] for name in imports}:
            with contextlib.suppress(ImportError):  # without a shell, its own only prints a repr
                vars(importlib.import_module("IPython.display"))["display"] = display.display

    def display(self, *values: object, **options: object) -> display.DisplayHandle | None:
        """Shows each value: as a picture if it is one, else as printed text."""
        for value in values:
            if options.get("raw") and isinstance(value, dict):
                if not self._send(_picture_in(value)):
                    sys.stdout.write(f"{value.get('text/plain', value)}\n")
                continue
            if not self._show_for_now(value):
                sys.stdout.write(f"{text_of(value)}\n")
        return display.DisplayHandle() if options.get("display_id") else None

    def show(self, value: Any) -> bool:
        """Sends a value that is a picture, and tells whether it is one. A figure is closed."""
        if not _is_of(value, "matplotlib.figure", "Figure"):
            return self._send(_encode(value))
        if self.keeps_figures:
            return not figures.is_empty(value) and self._send(_encode(value))
        try:
            content = _encode(value)
        finally:
            figures.close(value)
        return self._displayed.pop(value, None) == _digest(content) or self._send(content)

    def show_open_figures(self) -> None:
        """Sends and closes the figures of pyplot, as a notebook does at the end of a cell."""
        if not self.keeps_figures:
            figures.show_open(self.show)

    def take_left_out(self) -> list[str]:
        """Ends a cell, and says what its result lacks."""
        self._displayed.clear()
        left_out, self._left_out = self._left_out, []
        return left_out

    def _show_for_now(self, value: Any) -> bool:
        """Leaves a figure open. It's shown again at the cell's end only if it has changed."""
        if self.keeps_figures or not _is_of(value, "matplotlib.figure", "Figure"):
            return self.show(value)
        content = _encode(value)
        self._displayed[value] = _digest(content)
        return self._send(content)

    def _send(self, content: bytes | None) -> bool:
        if content is not None and len(content) > MAX_PICTURE:
            self._left_out = [f"A picture of more than {MAX_PICTURE} bytes is left out."]
        elif content is not None:
            self._link.show(Picture(content))
        return content is not None

    def _show_and_close(self, figure: Any) -> None:
        self.show(figure)
        figures.close(figure)


def text_of(value: object) -> str:
    """Gives the repr, or the content of IPython's Markdown, JSON and the like.

    IPython's ``_repr_pretty_`` and ``_ipython_display_`` aren't called.
    """
    if _is_of(value, "IPython.core.display", "JSON"):
        return repr(display.JSON(vars(value).get("_data")))
    if _is_of(value, "IPython.core.display", "TextDisplayObject"):
        return str(vars(value)["data"])
    return repr(value)


def _encode(value: Any) -> bytes | None:
    file = figures.Picture()
    if _is_of(value, "matplotlib.figure", "Figure"):
        value.savefig(file, format="png", bbox_inches="tight")
        return file.getvalue()
    if _is_of(value, "PIL.Image", "Image"):
        _for_png(value).save(file, "PNG")
        return file.getvalue()
    found = _by_own_method(value, "_repr_png_") or _by_own_method(value, "_repr_jpeg_")
    return _as_bytes(found) or _of_bundle(value)


def _for_png(image: Any) -> Any:
    """Spreads the numbers of an image of measurements over all greys. Pillow would clip them."""
    if image.mode in _MODES_OF_PNG:
        return image
    if image.mode[0] not in "FI":
        return image.convert("RGB")
    numbers = image.convert("F")
    low, high = numbers.getextrema()
    if not math.isfinite(high - low):
        finite = list(filter(math.isfinite, array.array("f", numbers.tobytes())))
        low, high = min(finite, default=0), max(finite, default=0)
    scale = 255 / (high - low) if high > low else 0
    return numbers.point(lambda number: number * scale - low * scale).convert("L")


def _digest(content: bytes | None) -> bytes:
    return hashlib.sha256(content or b"").digest()


def _as_bytes(found: object) -> bytes | None:
    if isinstance(found, str):
        return base64.b64decode(found)
    return found if isinstance(found, bytes) else None


def _of_bundle(value: object) -> bytes | None:
    """Asks for the pictures alone. Widgets and charts that need a browser may fail at it."""
    with contextlib.suppress(Exception):
        bundle = _by_own_method(value, "_repr_mimebundle_", include=_PICTURE_TYPES, exclude=())
        return _picture_in(bundle)
    return None


def _picture_in(bundle: dict[str, object]) -> bytes | None:
    return _as_bytes(next((bundle[kind] for kind in _PICTURE_TYPES if kind in bundle), None))


def _is_of(value: object, module: str, name: str) -> bool:
    return isinstance(value, class_of(module, name))


def _by_own_method(value: object, name: str, **options: object) -> Any:
    """Calls a method of IPython's protocol, and leaves out the metadata that it may give."""
    method = getattr(type(value), name, None)
    found = method(value, **options) if callable(method) else None
    return found[0] if isinstance(found, tuple) and found else found
