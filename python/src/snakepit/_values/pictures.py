"""Images of Pillow and figures of matplotlib as files, for callers that show them to a model."""

from __future__ import annotations

import contextvars
import io
from typing import Any, Final

from snakepit._values.libraries import imported

wants_pictures: Final = contextvars.ContextVar("snakepit.pictures", default=False)
"""Whether the value that is being encoded is the result of an MCP call."""

_MAX_PNG: Final = 3 << 20
"""A larger PNG is a photo, and in base64 it nears the size at which providers refuse an image."""


def as_file(value: Any) -> dict[str, Any] | None:
    """Gives a picture in the form of a ``snakepit.File``; None for any other value."""
    if isinstance(value, getattr(imported("PIL.Image"), "Image", ())):
        return _of_image(value)
    is_axes = isinstance(value, getattr(imported("matplotlib.axes"), "Axes", ()))
    if is_axes:
        value = value.figure  # The plots of pandas and seaborn return their axes.
    if isinstance(value, getattr(imported("matplotlib.figure"), "Figure", ())):
        return _of_figure(value)
    return None


def _of_image(image: Any) -> dict[str, Any]:
    if image.mode not in ("1", "L", "LA", "P", "RGB", "RGBA", "I;16"):
        image = _in_mode_of_png(image)
    content = _saved(image, format="PNG", compress_level=3)
    if len(content) > _MAX_PNG and image.mode in ("L", "RGB") and "transparency" not in image.info:
        return {"$file": "image.jpg", "content": _saved(image, format="JPEG", quality=90)}
    return {"$file": "image.png", "content": content}


def _in_mode_of_png(image: Any) -> Any:
    if len(image.getbands()) > 1:
        return image.convert({"La": "LA", "PA": "RGBA", "RGBa": "RGBA"}.get(image.mode, "RGB"))
    # Integers and floats have no fixed range, and Pillow would cut them off at 0 and 255.
    numbers = image.convert("F")
    low, high = numbers.getextrema()
    if low < high:
        scale = 255 / (high - low)
        numbers = numbers.point(lambda number: number * scale - low * scale)
    return numbers.convert("L")


def _saved(image: Any, **options: Any) -> bytes:
    content = io.BytesIO()
    image.save(content, **options)
    return content.getvalue()


def _of_figure(figure: Any) -> dict[str, Any]:
    content = io.BytesIO()
    try:
        figure.savefig(content, format="png")
    finally:
        # pyplot keeps a figure until it's closed, and the next caller's plot would draw into it.
        pyplot = imported("matplotlib.pyplot")
        if pyplot is not None:
            pyplot.close(figure)
    return {"$file": "figure.png", "content": content.getvalue()}
