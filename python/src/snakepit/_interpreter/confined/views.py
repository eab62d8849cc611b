"""Keeps numpy's views on their base, and the arrays of pandas apart.

pandas lets frames share an array until one is written to, and a pickle has no record of that.

A view comes back as a copy if it or its base is of a subclass, if its base is in neither C nor
Fortran order or was made read-only later, or if it has ``StringDType``, records with objects, or
byte-swapped times. A frame, a series or an index shares its values with nothing after a restore.
"""

from __future__ import annotations

from typing import Any, Final

from snakepit._interpreter.confined import attributes, objects, paths
from snakepit._interpreter.confined.imported import class_of
from snakepit._sessions.memory import picklers, tables
from snakepit._sessions.memory.overlaps import arrays_in, bounds_of

_of_pandas: Final[dict[int, object]] = {}  # it keeps each array alive, and so its id
_mixed_axes: Final[dict[int, tuple[object, bool]]] = {}  # each with whether its labels are constant


def reduce(value: Any) -> Any:
    """Reduces a view, a frame, or what `paths` reduces. Gives None for all else."""
    kind = type(value)
    if issubclass(kind, class_of("pandas.core.generic", "NDFrame")):
        return _reduce_frame(value)
    if issubclass(kind, class_of("pandas", "Index")):
        _set_apart(vars(value).get("_data"))
    if id(value) in _of_pandas:
        return None if value.flags.writeable else paths.reduce(value)
    if issubclass(kind, class_of("numpy", "ndarray")):
        return _reduce_shared(value) or _reduce_read_only(value)
    return paths.reduce(value)


def whole_of(array: Any) -> Any:
    """Gives the array whose memory a restored array will have: its base, or itself for a copy."""
    match None if id(array) in _of_pandas else _reduce_shared(array):
        case (paths.view_of, (whole, *_)):
            return whole
    return array


def _reduce_shared(array: Any) -> tuple[Any, ...] | None:
    """Reduces an array that goes on using the memory of a file or of its base."""
    reduced = paths.reduce(array)
    if reduced is None and type(array) is class_of("numpy", "ndarray"):
        return _reduce_view(array)
    return reduced


def _reduce_read_only(array: Any) -> tuple[Any, ...] | None:
    """Keeps the flag, which numpy's own pickle has only for plain, contiguous arrays of numbers."""
    if type(array).__module__.partition(".")[0] != "numpy" or array.flags.writeable:
        return None
    match picklers.reducer_of(type(array))(array):
        case (make, arguments, state):
            return make, arguments, (state, None), None, None, fill_read_only
        case (make, arguments, state, None, None, fill):
            return make, arguments, (state, fill), None, None, fill_read_only
    return None


def fill_read_only(array: Any, parts: tuple[Any, Any]) -> None:
    """Sets the content of an array that can't be written. Checkpoints name this function."""
    state, fill = parts
    (fill or type(array).__setstate__)(array, state)
    array.flags.writeable = False


def _reduce_frame(frame: Any) -> Any:
    reduced = tables.reduce_frame(frame)
    match reduced:
        case (make, arguments, {"_mgr": manager} as state, *rest):
            blocks = manager.blocks
            manager.axes = list(map(_axis_to_pickle, frame._mgr.axes, manager.axes))  # noqa: SLF001
            reduced = make, arguments, {**attributes.added_to(frame), **state}, *rest
        case _:  # a subclass pickles itself in its own way
            blocks = frame._mgr.blocks  # noqa: SLF001
    for block in blocks:
        _set_apart(block.values)
    return reduced


def _axis_to_pickle(own: Any, copy: Any) -> Any:
    """Prefers the frame's own, which a variable may be, unless its labels may lead back to it."""
    if own.nlevels > 1 or own.dtype != object or not own.inferred_type.startswith("mixed"):
        return own
    if id(own) not in _mixed_axes:
        _mixed_axes[id(own)] = own, all(map(objects.is_constant, own))
    return own if _mixed_axes[id(own)][1] else copy


def _set_apart(values: object) -> None:
    _of_pandas.update({id(array): array for array in arrays_in(values)})


def _reduce_view(view: Any) -> tuple[Any, ...] | None:
    whole = _base_of(view)
    if whole is view or view.size == 0 or not _can_share(view, whole):
        return None
    offset = view.ctypes.data - whole.ctypes.data
    first, end = bounds_of(view)
    if first < whole.ctypes.data or end > whole.ctypes.data + whole.nbytes:
        return None
    layout = view.shape, view.dtype, offset, view.strides
    return paths.view_of, (whole, type(view), layout, view.flags.writeable)


def _base_of(view: Any) -> Any:
    """Gives the last array among the bases. as_strided puts an object of its own between them."""
    whole, link = view, view.base
    while isinstance(link, type(view)) or type(link).__name__ == "DummyArray":
        if isinstance(link, type(view)):
            whole = link
        link = getattr(link, "base", None)
    return whole


def _can_share(view: Any, whole: Any) -> bool:
    """Tells whether the base comes back with the same layout, and can carry the view."""
    if type(whole) is not type(view) or not whole.flags.forc:
        return False
    if view.flags.writeable and not whole.flags.writeable:
        return False
    if whole.dtype.hasobject or view.dtype.hasobject:
        return bool(whole.dtype.kind == view.dtype.kind == "O")
    return bool(whole.dtype.isnative or whole.dtype.kind not in "mM")
