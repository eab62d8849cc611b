"""The frames of an image, and the sizes in an array's hint."""

import io
import json
from typing import Annotated, Literal

import numpy as np
import pytest
from numpy.typing import NDArray
from PIL import Image, ImageSequence

from hinted import take
from snakepit import errors
from snakepit._tools import reading, wiretypes
from test_union_rows import sent

Shape = tuple[int, Literal[4]]
BOXES = [np.ndarray[Shape, np.dtype[np.float32]], Annotated[NDArray[np.float32], Shape]]


def test_a_gif_keeps_its_frames():
    colours, file = [(255, 0, 0), (0, 255, 0), (0, 0, 255)], io.BytesIO()
    first, *rest = (Image.new("RGB", (2, 2), colour) for colour in colours)
    first.save(file, "GIF", save_all=True, append_images=rest)
    image = take(Image.Image, file.getvalue())
    assert (image.mode, image.format, image.n_frames) == ("RGB", "GIF", 3)
    colours[0] = (9, 9, 9)
    image.putpixel((0, 0), colours[0])
    assert [frame.getpixel((0, 0)) for frame in ImageSequence.Iterator(image)] == colours


@pytest.mark.parametrize("hint", BOXES)
def test_fixed_sizes_shape_an_empty_list_and_are_checked_and_published(hint):
    def boxes() -> hint: ...

    assert take(hint, []).shape == (0, 4)
    assert sent(hint, np.ones((1, 4), "f"), check_results=True).shape == (1, 4)
    with pytest.raises(errors.InvalidResultError, match=r"shape \(any, 4\), got \(1, 3\)"):
        sent(hint, np.ones((1, 3), "f"), check_results=True)
    types = wiretypes.types_of(reading.read("boxes", boxes, None), aliases=False)
    assert json.loads(types)["result"]["sizes"] == [0, 4]
