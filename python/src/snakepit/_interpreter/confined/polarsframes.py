"""Pickles the frames of polars without its threads. Checkpoints name this module's functions.

Its own way waits for a thread pool, which a forked process lacks, and checkpoints are written by
such a process. Converting a series to a list needs no thread, and neither does a view of its
numbers.
"""

from __future__ import annotations

import importlib
import pickle
import sys
from typing import Any, Final

from typing_extensions import override

from snakepit._interpreter.confined import stalls
from snakepit._sessions.pickling.deferred import Call

_ROWS: Final = 1 << 16
_HOLDS_DATA: Final = "it's over data in memory; keep the frame itself, and call lazy() on that"

_explaining: Final = stalls.Caller(looks=1)
_pickling_frames: Final = stalls.Caller(looks=30)
_pickling_expressions: Final = stalls.Caller(looks=30)
# It keeps each plan alive, and so its id.
_plans: Final[dict[int, tuple[object, tuple[Any, ...] | str]]] = {}


def reduce(value: Any) -> tuple[Any, ...] | None:
    """Reduces a series, a frame, a lazy frame or an expression; None for any other value.

    Raises:
        PicklingError: it can't be done without threads.
    """
    polars = sys.modules["polars"]
    kind = type(value)
    if kind is polars.DataFrame:
        return polars.DataFrame, (value.get_columns(),)
    if kind is polars.Series:
        starts = range(0, len(value), _ROWS)
        slices = _views_of(value) or [_Slice(value, start) for start in starts]
        return make_series, (value.name, value.dtype, slices)
    if issubclass(kind, polars.Expr | polars.LazyFrame):
        return _reduce_plan(value)
    return None


def _views_of(series: Any) -> list[Any]:
    """Gives the parts of a long series of numbers or times without a copy, if numpy can do that."""
    polars, dtype = sys.modules["polars"], series.dtype
    is_time = dtype in (polars.Date, polars.Datetime, polars.Duration)
    is_plain = is_time or dtype.is_integer() or dtype.is_float()
    if not is_plain or len(series) < _ROWS or series.null_count() or "numpy" not in sys.modules:
        return []
    try:
        arrays = [part.to_numpy(allow_copy=False) for part in series.to_physical().get_chunks()]
    except Exception:  # noqa: BLE001  numpy lacks some types, such as Int128
        return []
    return [Call(polars.Series, "", array) for array in arrays]


def _reduce_plan(plan: Any) -> tuple[Any, ...]:
    """Gives each pickle of this process the same answer, also after too many calls have stalled."""
    if id(plan) not in _plans:
        _plans[id(plan)] = plan, _reduced_or_reason(plan)
    _, found = _plans[id(plan)]
    if isinstance(found, str):
        raise pickle.PicklingError(found)
    return found


def _reduced_or_reason(plan: Any) -> tuple[Any, ...] | str:
    """Takes the way of polars, which is slow for a frame inside, or waits for threads."""
    is_frame = isinstance(plan, sys.modules["polars"].LazyFrame)
    if is_frame and _is_seen_to_hold_a_frame(plan):
        return _HOLDS_DATA
    caller = _pickling_frames if is_frame else _pickling_expressions
    if caller.has_given_up():
        return "too many other lazy frames or expressions hold data in memory"
    reduced: tuple[Any, ...] | None = caller.call(lambda: plan.__reduce_ex__(5))
    state = reduced[2] if reduced is not None and isinstance(reduced[2], bytes) else b""
    if reduced is None or b"DataFrameScan" in state:
        return _HOLDS_DATA
    if b"cloudpickle" in state:  # polars pickles a function with a copy of its globals
        return "its Python function wouldn't see the session's variables"
    return reduced


def _is_seen_to_hold_a_frame(plan: Any) -> bool:
    """Spares the pickle where it can. explain waits for threads if it must read a CSV file."""
    try:
        return "DF [" in (_explaining.call(lambda: plan.explain(optimized=False)) or "")
    except Exception:  # noqa: BLE001  its file may be missing
        return False


class _Slice:
    """Is converted only when it's pickled, so that the objects of one slice exist at a time."""

    def __init__(self, series: Any, start: int) -> None:
        self._series = series
        self._start = start

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        part = self._series.slice(self._start, _ROWS)
        leaves = list(_leaves(part.dtype))
        if not any(map(_has_nanoseconds, leaves)):
            return make_slice, (pickle.dumps(part.to_list()), part.dtype)
        if any(map(_has_codes, leaves)):
            raise pickle.PicklingError("a column nests both categories and nanoseconds")
        part = part.to_physical()  # Python's times end at microseconds
        return make_slice, (pickle.dumps(part.to_list()), part.dtype)


def _leaves(dtype: Any) -> Any:
    if hasattr(dtype, "fields"):
        for field in dtype.fields:
            yield from _leaves(field.dtype)
    elif hasattr(dtype, "inner"):
        yield from _leaves(dtype.inner)
    else:
        yield dtype


def _has_nanoseconds(dtype: Any) -> bool:
    return getattr(dtype, "time_unit", "") == "ns" or dtype == sys.modules["polars"].Time


def _has_codes(dtype: Any) -> bool:
    """Tells whether a type's physical numbers differ from its values in more than their meaning."""
    polars = sys.modules["polars"]
    return isinstance(dtype, polars.Categorical | polars.Enum | polars.Decimal)


def make_slice(values: bytes, dtype: Any) -> Any:
    """Makes a part of a series."""
    polars = importlib.import_module("polars")
    return polars.Series("", pickle.loads(values), dtype)  # noqa: S301  the session's own


def make_series(name: str, dtype: Any, slices: list[Any]) -> Any:
    """Joins the parts of a series."""
    polars = importlib.import_module("polars")
    if not slices:
        return polars.Series(name, [], dtype)
    whole = polars.concat(slices, rechunk=True).alias(name)
    return whole if whole.dtype == dtype else whole.cast(dtype)
