"""The shape in the hint of an array or a tensor, such as ``tuple[int, Literal[384]]``."""

from __future__ import annotations

from typing import Any, get_args, get_origin

from snakepit._tools.hints.node import Misfit


def sizes_of(shape: Any) -> tuple[int, ...] | None:
    """Gives each dimension's size, or 0 if any will do. It gives None if the rank is open."""
    shape = getattr(shape, "__value__", shape)  # of a type statement
    sizes = get_args(shape)
    is_open = any(size is ... or str(size).startswith(("*", "typing.Unpack")) for size in sizes)
    return tuple(map(_size_of, sizes)) if get_origin(shape) is tuple and not is_open else None


def _size_of(hint: Any) -> int:
    size, *others = get_args(hint) or (hint,)
    return size if type(size) is int and 0 < size < 2**31 and not others else 0


def check_shape(sizes: tuple[int, ...] | None, array: Any) -> None:
    """Compares an array with the sizes of its hint. ``np.array([])`` has any rank.

    Raises:
        Misfit: it has another shape.
    """
    shape = tuple(getattr(array, "shape", (0,)))
    if sizes is None or shape == (0,):
        return
    if len(shape) != len(sizes) or any(w not in (0, n) for w, n in zip(sizes, shape, strict=True)):
        msg = f"Expected the shape ({', '.join(str(n or 'any') for n in sizes)}), got {shape}"
        raise Misfit(msg)
