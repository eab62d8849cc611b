"""Corrects how pandas and numpy pickle their objects. Stored checkpoints name fill_array."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

from snakepit._sessions.memory.layout import MIN_PART

if TYPE_CHECKING:
    from collections.abc import Callable


def reducer_of(kind: Any) -> Callable[[Any], Any] | None:
    """Chooses how the objects of a class are pickled. Gives None where their own way is right."""
    if issubclass(kind, getattr(sys.modules.get("pandas.core.generic"), "NDFrame", ())):
        return reduce_frame
    of_arrow = getattr(sys.modules.get("pandas.arrays"), "ArrowExtensionArray", None)
    if of_arrow and issubclass(kind, of_arrow) and kind.__getstate__ is of_arrow.__getstate__:
        return _reduce_column
    numpy = sys.modules.get("numpy")
    if not issubclass(kind, getattr(numpy, "ndarray", ())) or kind.__module__ == "numpy":
        return None
    masked = getattr(sys.modules.get("numpy.ma.core"), "MaskedArray", None)
    if masked is not None and _pickles_like(kind, masked):
        return _reduce_masked
    return _reduce_array if _pickles_like(kind, vars(numpy)["ndarray"]) else None


def _pickles_like(kind: type, base: type) -> bool:
    methods = "__reduce__", "__reduce_ex__", "__setstate__"
    return all(getattr(kind, name) is getattr(base, name) for name in methods)


def reduce_frame(frame: Any) -> Any:
    """Pickles a frame or a series so that it shares no array with another.

    pandas lets frames share an array until one of them is written to. A pickle would keep the array
    shared, but not the record of that, so a write to one frame would change the other. A slice has
    new objects for the same bytes.
    """
    reduced = frame.__reduce_ex__(5)
    match reduced:
        case (make, arguments, {"_mgr": arrays} as state, *rest):
            whole = arrays.get_slice(slice(0, None), axis=arrays.ndim - 1)
            return make, arguments, {**state, "_mgr": whole}, *rest
        case _:  # a subclass pickles itself in its own way
            return reduced


def _reduce_column(column: Any) -> Any:
    """Pickles a column that pandas keeps in Arrow, such as one of texts, without a copy.

    pandas joins its chunks into a new array, since the pickle of a slice has all of its buffers.
    """
    whole = column.__arrow_array__()
    pickled = sum(chunk.get_total_buffer_size() for chunk in whole.chunks)
    if not MIN_PART * max(whole.num_chunks, 1) <= pickled <= whole.nbytes * 9 // 8:
        return column.__reduce_ex__(5)
    make, arguments, state, *_ = column[:0].__reduce_ex__(5)
    array = sys.modules["pyarrow"].Array
    return (
        make,
        arguments,
        {k: whole.chunks if isinstance(v, array) else v for k, v in state.items()},
    )


def _reduce_array(array: Any) -> Any:
    """Adds the attributes of an array of a subclass, which numpy leaves out."""
    make, arguments, state = array.__reduce__()
    return make, arguments, (state, attributes_of(array)), None, None, fill_array


def attributes_of(array: Any) -> dict[str, Any] | None:
    """Gives what an array of a subclass has beside its items; None if its own pickle knows that."""
    numpy, own = sys.modules["numpy"], getattr(array, "__dict__", {})
    bases = numpy.ndarray, getattr(sys.modules.get("numpy.ma.core"), "MaskedArray", numpy.ndarray)
    if not any(_pickles_like(type(array), base) for base in bases):
        return None
    if isinstance(array, numpy.memmap):  # the copy maps no file
        return {**own, **dict.fromkeys(("_mmap", "filename", "offset", "mode"))}
    return own


def _reduce_masked(array: Any) -> Any:
    """Adds that the mask is hard, which numpy leaves out."""
    make, arguments, state = array.__reduce__()
    return make, arguments, (state, {"_hardmask": array.hardmask}), None, None, fill_array


def fill_array(array: Any, states: tuple[Any, dict[str, Any]]) -> None:
    """Sets the data and the attributes of an array."""
    state, attributes = states
    array.__setstate__(state)
    if attributes:
        vars(array).update(attributes)
