"""Images of Pillow and figures of matplotlib as files, for callers that show them."""

from __future__ import annotations

import array
import contextlib
import contextvars
import importlib
import io
import math
from typing import Any, Final

import msgspec

from snakepit._values import figures
from snakepit._values.contents import Unfaithful
from snakepit._values.libraries import imported

_MAX_PNG: Final = 3 << 20
"""A larger PNG is a photo, and in base64 it nears the size at which providers refuse an image."""


class Wish(msgspec.Struct):
    """Asks for figures as files."""

    images: bool
    """Images become files too, and not arrays."""
    media_type: str
    """The format that the tool declares; empty for none."""
    sent_figures: list[Any]
    """Gets the figures, which the call closes at its end."""


wish: Final = contextvars.ContextVar[Wish | None]("snakepit.pictures", default=None)
"""What the caller wants of the result that is being encoded."""


def figure_once(value: Any, names: dict[Any, str]) -> dict[str, Any] | str | None:
    """Gives a figure as a file, or that file's name if names has it; None for any other value.

    Raises:
        Unfaithful: the figure can't be drawn.
    """
    wanted, figure = wish.get(), figures.figure_of(value)
    if figure is None or wanted is None:
        return None
    if figure in names:
        return names[figure]
    figures.note(wanted.sent_figures, figure)
    try:
        file = figures.as_file(figure, len(names) + 1, wanted.media_type)
    except Exception as e:
        raise undrawable(e) from e
    names[figure] = file["$file"]
    return file


class Undrawable(Unfaithful):
    """A picture that its library can't write. Its caller shows results, so a marker won't do."""


def undrawable(cause: Exception) -> Undrawable:
    why = str(cause)[:200] or f"{type(cause).__name__}; is its file closed already?"
    return Undrawable(f"it can't be drawn: {why}")


def as_file(image: Any, media_type: str = "") -> dict[str, Any] | None:
    """Gives an image in the form of a ``snakepit.File``; None for any other value."""
    if not _is_image(image):
        return None
    image = _upright(image)
    kind = _format_of(media_type) if media_type else None
    if kind is None or kind == "PNG":
        return _as_png(image, may_be_jpeg=kind is None)
    options = {"quality": 90} if kind == "JPEG" else {}
    try:
        content = _saved(image, format=kind, **options)
    except (OSError, ValueError):  # The format lacks the image's mode.
        content = _saved(_on_white(image), format=kind, **options)
    return {"$file": f"image.{kind.lower()}", "content": content}


def _is_image(value: object) -> bool:
    return isinstance(value, getattr(imported("PIL.Image"), "Image", ()))


def as_seen(value: Any) -> Any:
    """Makes an image upright and RGB, since its pixels travel without its tag and its mode.

    Any other value stays as it is.

    Raises:
        Undrawable: its file is closed or damaged.
    """
    if not _is_image(value):
        return value
    image = _upright(value)
    if image.mode not in ("CMYK", "YCbCr", "HSV", "LAB"):
        return image
    try:
        return image.convert("RGB")
    except Exception as e:
        raise undrawable(e) from e


def _upright(image: Any) -> Any:
    """Turns an opened file as its tag says. A copy has the tag too, and may be turned already."""
    orientation = 0x0112
    with contextlib.suppress(Exception):  # A damaged tag leaves the pixels good.
        if image.format and image.getexif().get(orientation, 1) != 1:
            return importlib.import_module("PIL.ImageOps").exif_transpose(image)
    return image


def _format_of(media_type: str) -> str | None:
    pillow = imported("PIL.Image")
    pillow.init()
    return next((kind for kind in pillow.SAVE if pillow.MIME.get(kind) == media_type), None)


def _on_white(image: Any) -> Any:
    if image.mode not in ("1", "L", "LA", "P", "RGBA"):
        image = _in_mode_of_png(image)
    ground = imported("PIL.Image").new("RGBA", image.size, "white")
    ground.alpha_composite(image.convert("RGBA"))
    return ground.convert("RGB")


def _as_png(image: Any, *, may_be_jpeg: bool) -> dict[str, Any]:
    if image.mode not in ("1", "L", "LA", "P", "RGB", "RGBA", "I;16"):
        image = _in_mode_of_png(image)
    content = _saved(image, format="PNG", compress_level=3)
    is_opaque = image.mode in ("L", "RGB") and "transparency" not in image.info
    if may_be_jpeg and is_opaque and len(content) > _MAX_PNG:
        return {"$file": "image.jpg", "content": _saved(image, format="JPEG", quality=90)}
    return {"$file": "image.png", "content": content}


def _in_mode_of_png(image: Any) -> Any:
    if len(image.getbands()) > 1:
        return image.convert({"La": "LA", "PA": "RGBA", "RGBa": "RGBA"}.get(image.mode, "RGB"))
    # Integers and floats have no fixed range, and Pillow would cut them off at 0 and 255.
    numbers = image.convert("F")
    low, high = _finite_range(numbers)
    if low < high:
        scale = 255 / (high - low)
        numbers = numbers.point(lambda number: number * scale - low * scale)
    return numbers.convert("L")


def _finite_range(numbers: Any) -> tuple[float, float]:
    """Gives the least and the greatest number of an image, apart from NaN and the infinities."""
    low, high = numbers.getextrema()
    if math.isfinite(low) and math.isfinite(high):
        return low, high
    pixels = array.array("f", numbers.tobytes())
    low = min(filter(math.isfinite, pixels), default=0.0)
    return low, max(filter(math.isfinite, pixels), default=0.0)


def _saved(image: Any, **options: Any) -> bytes:
    content = io.BytesIO()
    image.save(content, **options)
    return content.getvalue()
