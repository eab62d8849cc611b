"""The forms in which tensors of torch, images of Pillow and sparse matrices of scipy are sent."""

from __future__ import annotations

import functools
import logging
from typing import Any, Final

from snakepit._values.contents import Unfaithful
from snakepit._values.libraries import imported

_MAX_DENSE_BYTES: Final = 256 << 20
"""No payload is larger."""


def plain_tensor(tensor: Any) -> Any:
    """Gives a dense tensor on the CPU, without its gradient, in a dtype that numpy has.

    A nested tensor, whose rows differ in length, becomes the list of its rows.

    Raises:
        Unfaithful: the tensor is sparse, and too large with its zeros.
    """
    torch = imported("torch")
    tensor = tensor.detach().cpu()
    if tensor.is_nested:
        return list(tensor.unbind())
    if tensor.is_quantized:
        return tensor.dequantize()
    if tensor.layout != torch.strided:
        if tensor.numel() * tensor.element_size() > _MAX_DENSE_BYTES:
            raise Unfaithful("it's too large with its zeros; return a sparse matrix of scipy")
        tensor = tensor.to_dense()
    if tensor.is_floating_point() and tensor.dtype not in (torch.float16, torch.float64):
        tensor = tensor.float()  # holds every bfloat16 and float8 exactly
    elif tensor.dtype == torch.complex32:
        tensor = tensor.to(torch.complex64)
    return tensor.resolve_conj().resolve_neg()


def without_palette(image: Any) -> Any:
    """Gives an image its colours. With a palette, its array has only indexes into that."""
    if image.mode not in ("P", "PA"):
        return image
    transparent = image.mode == "PA" or "transparency" in image.info
    if image.palette is not None and image.palette.mode == "RGBA":
        transparent = True
    return image.convert("RGBA" if transparent else "RGB")


def report_ambiguous(image: Any) -> None:
    """Logs a result whose array callers would take for other colours."""
    if image.mode in ("CMYK", "YCbCr", "HSV", "LAB", "RGBa", "La"):
        _log_ambiguous(f"the mode {image.mode}")
    elif has_colour_key(image):
        _log_ambiguous("a transparent colour")


def has_colour_key(image: Any) -> bool:
    """Reports whether one colour of an image without an alpha channel is transparent."""
    return image.mode in ("L", "RGB") and "transparency" in image.info


@functools.cache
def _log_ambiguous(what: str) -> None:
    logging.getLogger("snakepit").error(
        "an image with %s is sent as its bare channels, so a PNG of it has wrong colours; return "
        'image.convert("RGBA"), or np.asarray(image) for the channels',
        what,
    )


def sparse_entries(matrix: Any) -> dict[str, Any]:
    """Gives a matrix of any format as its shape and its entries, each once and in row order."""
    entries = matrix.tocoo(copy=True)
    entries.has_canonical_format = False  # scipy sets it for some formats that aren't in order
    entries.sum_duplicates()
    # Before scipy 1.13 there are always two dimensions, and no coords.
    coords = getattr(entries, "coords", None) or (entries.row, entries.col)
    return {
        "shape": [int(length) for length in entries.shape],
        "coords": [indexes.astype("i8") for indexes in coords],
        "data": entries.data,
    }
