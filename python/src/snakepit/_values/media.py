"""The forms in which tensors of torch, images of Pillow and sparse matrices of scipy are sent."""

from __future__ import annotations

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


def refuse_ambiguous(image: Any) -> None:
    """Refuses an image whose array the receiver would take for other colours.

    Raises:
        Unfaithful: it's such an image.
    """
    has_other_mode = image.mode in ("CMYK", "YCbCr", "HSV", "LAB", "RGBa", "La")
    if has_other_mode or has_colour_key(image):
        what = f"the mode {image.mode}" if has_other_mode else "a transparent colour"
        why = (
            f"with {what}, its bare channels would show wrong colours; give "
            'image.convert("RGBA"), or np.asarray(image) for the channels'
        )
        raise Unfaithful(why)


def has_colour_key(image: Any) -> bool:
    """Reports whether one colour of an image without an alpha channel is transparent."""
    return image.mode in ("L", "RGB") and "transparency" in image.info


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
