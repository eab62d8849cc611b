"""Compares two results of the same computation, which may differ by rounding."""

from __future__ import annotations

import dataclasses
import enum
import math
import struct
from typing import Any, Final

from snakepit._tools.hints.arrays import numpy
from snakepit._tools.hints.bounds import is_array

_ROUNDING: Final = 1e-12
"""By how much a float may differ when it's computed again, relative to its size."""
_ROUNDING_32: Final = 1e-6
"""The same for a float of 32 bits."""


def are_alike(first: Any, second: Any) -> bool:
    """Compares two values by their contents. NaN is like NaN."""
    if first is second:  # the fields of an enum's member lead back to the member
        return True
    if type(first) is not type(second) or isinstance(first, enum.Enum):
        return bool(first == second)
    if is_array(first):
        return _arrays_are_alike(first, second)
    if isinstance(first, float):
        return _floats_are_alike(first, second)
    if isinstance(first, list | tuple):
        return len(first) == len(second) and all(map(are_alike, first, second))
    if isinstance(first, dict):
        return first.keys() == second.keys() and all(are_alike(first[k], second[k]) for k in first)
    fields, others = _fields_of(first), _fields_of(second)
    return are_alike(fields, others) if fields else bool(first == second)


def _floats_are_alike(first: float, second: float) -> bool:
    if math.isnan(first) or math.isnan(second):
        return math.isnan(first) and math.isnan(second)
    rounding = _ROUNDING_32 if _is_float32(first) and _is_float32(second) else _ROUNDING
    return math.isclose(first, second, rel_tol=rounding)


def _is_float32(value: float) -> bool:
    """Tells whether a float is a fraction that fits 32 bits, and so was probably made in them."""
    return not value.is_integer() and struct.unpack("f", struct.pack("f", value)) == (value,)


def _arrays_are_alike(first: Any, second: Any) -> bool:
    np = numpy()
    if first.dtype.kind != "f" or first.shape != second.shape:
        return bool(np.array_equal(first, second))
    # An item near zero may be the difference of large ones, and have their error. That allowance is
    # capped, or a large item would hide any change of the small ones.
    largest = np.abs(first[np.isfinite(first)]).max(initial=0)
    rounding = max(_ROUNDING, 8 * float(np.finfo(first.dtype).eps))
    allowance = min(float(largest), 1.0) * rounding
    return bool(np.allclose(first, second, rtol=rounding, atol=allowance, equal_nan=True))


def _fields_of(value: Any) -> dict[str, Any]:
    """Gives the fields of a dataclass, or of an object that == would compare by its identity."""
    if dataclasses.is_dataclass(value):
        return {f.name: getattr(value, f.name) for f in dataclasses.fields(value) if f.compare}
    has_own_eq = any("__eq__" in vars(kind) for kind in type(value).__mro__ if kind is not object)
    return {} if has_own_eq else dict(getattr(value, "__dict__", {}))
