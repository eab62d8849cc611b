"""Images as arguments and results."""

import io
from typing import Annotated

from msgspec import Meta
from PIL import Image, ImageOps

from snakepit import File, tool

Pixels = Annotated[int, Meta(ge=1, le=4096)]


@tool(cache=16)
def mandelbrot(size: Pixels = 512) -> File:
    """Draws the Mandelbrot set."""
    gray = Image.effect_mandelbrot((size, size), (-2.2, -1.5, 0.8, 1.5), 100)
    return File.image(ImageOps.colorize(ImageOps.equalize(gray), "navy", "gold"), "mandelbrot.png")


@tool(idempotent=True)
def thumbnails(image: bytes, sizes: tuple[Pixels, ...] = (64, 256)) -> list[File]:
    """Makes smaller copies of an image."""
    original = Image.open(io.BytesIO(image))
    return [File.image(ImageOps.contain(original, (n, n)), f"thumbnail-{n}.png") for n in sizes]
