"""Pillow's images. Adapters that use them have imported Pillow; this module doesn't."""

from __future__ import annotations

import base64
import importlib
import io
import math
import re
from typing import Any, Final

import msgspec
from typing_extensions import override

from snakepit._tools.hints.allowance import Allowance
from snakepit._tools.hints.arrays import cast
from snakepit._tools.hints.node import Definitions, Leaf, Misfit, Schema, Spent
from snakepit._tools.hints.scalars import KINDS
from snakepit._tools.hints.tensors import array_of, first_item
from snakepit._values import codes
from snakepit._values.libraries import imported
from snakepit._values.media import has_colour_key, without_palette

_FORMATS: Final = ("PNG", "JPEG", "WEBP", "GIF", "BMP", "TIFF", "AVIF", "HEIF", "PPM")
"""Of Pillow's other formats, EPS runs a program, and ICO decodes before its size is known."""
_ORIENTATION: Final = 0x0112
"""The tag of EXIF."""
_DATA_URL: Final = re.compile(r"^data:[\w/.+-]*;base64,")
_MODES: Final = {
    ("|u1", 1): "L",
    ("|u1", 2): "LA",
    ("|u1", 3): "RGB",
    ("|u1", 4): "RGBA",
    ("|b1", 1): "1",
    ("<u2", 1): "I;16",
    (">u2", 1): "I;16B",
    ("<i4", 1): "I",
    ("<f4", 1): "F",
}
"""The mode for a dtype and a number of channels."""
_LIMIT: Final = "the adapter may raise PIL.Image.MAX_IMAGE_PIXELS"
_PIXELS: Final = Allowance("pixels", f"send fewer images, or {_LIMIT}")
_ARRAY: Final = msgspec.msgpack.Decoder(tuple[str, tuple[int, ...], bytes])


def is_image(kind: type) -> bool:
    """Reports whether a class is PIL.Image.Image."""
    return kind is getattr(imported("PIL.Image"), "Image", None)


class Image(Leaf):
    """An image, made of a file's content or of its pixels. A text is never a path or an address."""

    name = "PIL.Image.Image"

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self._pillow = imported("PIL.Image")

    @override
    def holds(self, value: object) -> bool:
        return isinstance(value, self.hint)

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if self.holds(value):
            return value
        content = _content_of(value)
        try:
            if content is None:
                return self._from_pixels(*_pixels_of(value, spent))
            return self._from_file(content, spent)
        except (Misfit, MemoryError):
            raise
        except self._pillow.UnidentifiedImageError:
            msg = f"Expected the content of an image file ({', '.join(self._formats())})"
            raise Misfit(msg) from None
        except Exception as e:  # noqa: BLE001  Pillow's decoders have many
            msg = f"the image can't be read: {str(e)[:200]}"
            raise Misfit(msg) from None

    def _formats(self) -> list[str]:
        self._pillow.init()
        return [name for name in _FORMATS if name in self._pillow.OPEN]

    def _from_file(self, content: bytes, spent: Spent) -> Any:
        """Decodes at once, so that a damaged file fails its own call and not a whole batch."""
        image = self._pillow.open(io.BytesIO(content), formats=self._formats())
        most = self._pillow.MAX_IMAGE_PIXELS or math.inf
        if image.width * image.height > most:  # up to twice as many, Pillow only warns
            msg = f"the image has {image.width}x{image.height} pixels, more than {most}; {_LIMIT}"
            raise Misfit(msg)
        _PIXELS.spend(image.width * image.height, 2 * most, spent)
        made = self._upright_colours(image)
        if getattr(image, "is_animated", False) and made is not image:
            from snakepit._tools.hints.animation import Animation  # noqa: PLC0415  needs Pillow

            return Animation(image, self._upright_colours)
        return made

    def _upright_colours(self, image: Any) -> Any:
        image.load()
        made = image
        if image.getexif().get(_ORIENTATION, 1) != 1:
            made = importlib.import_module("PIL.ImageOps").exif_transpose(image)
        # The array of such an image would pass for RGB or RGBA.
        made = made.convert("RGB") if made.mode in ("CMYK", "YCbCr") else without_palette(made)
        made = made.convert(made.mode + "A") if has_colour_key(made) else made
        made.format = image.format
        return made

    def _from_pixels(self, dtype: str, shape: tuple[int, ...], data: bytes) -> Any:
        mode = _MODES.get((dtype, math.prod(shape[2:])))
        is_whole = mode is not None and math.prod(shape) * int(dtype[2:]) == len(data)
        if len(shape) not in (2, 3) or not data or not is_whole:
            msg = (
                "Expected an image's pixels as (height, width), or as (height, width, 1 to 4) of "
                f"uint8, got {shape[:8]} of {dtype[:16]}"
            )
            raise Misfit(msg)
        layout = "1;8" if mode == "1" else mode  # a bool takes a byte
        return self._pillow.frombytes(mode, (shape[1], shape[0]), data, "raw", layout)

    @override
    def schema(self, defs: Definitions) -> Schema:
        pixels = {"type": "array", "description": "rows of pixels"}
        tagged = {"type": "object", "required": ["$array"], "description": "a large one"}
        file = KINDS[bytes].schema | {"contentMediaType": "image/*"}
        forms = [pixels, tagged] if defs.output else [file, pixels, tagged]
        return {"description": self.name, "x-image": True, "anyOf": forms}


def _content_of(value: Any) -> bytes | None:
    """Gives the bytes of a file; None if the value has no form of a file."""
    if type(value) is dict and value.keys() == {"$file", "content"}:
        value = value["content"]
    if isinstance(value, bytes | bytearray) or (isinstance(value, memoryview) and value.ndim == 1):
        return bytes(value)
    if not isinstance(value, str):
        return None
    try:
        text = _DATA_URL.sub("", value).replace("\n", "").replace("\r", "")
        return base64.b64decode(text, validate=True)
    except ValueError:
        msg = "Expected an image file's content as base64; a path or an address isn't opened"
        raise Misfit(msg) from None


def _pixels_of(value: Any, spent: Spent) -> tuple[str, tuple[int, ...], bytes]:
    """Gives the dtype, the shape and the elements of an array or of nested lists."""
    if isinstance(value, msgspec.msgpack.Ext) and value.code == codes.NDARRAY:  # without numpy
        return _ARRAY.decode(value.data)
    is_tagged = type(value) is dict and "$array" in value
    if not (is_tagged or type(value) in (list, tuple) or hasattr(value, "shape")):
        msg = f"Expected an image file's bytes or an array of pixels, got `{type(value).__name__}`"
        raise Misfit(msg)
    np = importlib.import_module("numpy")
    has_byte_rows = isinstance(first_item(value), bytes)  # Go's [][]uint8
    array = array_of("uint8" if has_byte_rows else None).convert(value, spent)
    is_grey = array.ndim == 2
    if array.size and (array.dtype.str, math.prod(array.shape[2:])) not in _MODES:
        if array.dtype.kind in "iu":
            is_wide = is_grey and (array.min() < 0 or array.max() > 255)
            array = cast(array, np.dtype("<i4" if is_wide else "u1"))
        elif array.dtype.kind == "f" and is_grey:
            array = cast(array, np.dtype("<f4"))
    return array.dtype.str, array.shape, array.tobytes()
