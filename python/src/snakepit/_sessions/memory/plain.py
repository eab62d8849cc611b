"""Pickles a memory of built-in values and numpy's arrays, which need none of the rules of picklers.

Setting those rules up costs more than a small pickle.
"""

from __future__ import annotations

import pickle
import sys
from types import BuiltinFunctionType, FunctionType
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions.memory.memory import Memory
from snakepit._sessions.pickling.deferred import Call

if TYPE_CHECKING:
    from snakepit._sessions.memory.overlaps import Overlaps
    from snakepit._sessions.pickling.pickler import Sink

_NAMED: Final = (type, FunctionType, BuiltinFunctionType)


class Arranged:
    """Is unpickled as a dict with its keys in their order, whose values are pickled in another."""

    def __init__(self, items: dict[Any, Any], places: list[int]) -> None:
        pairs = list(items.items())
        self._pairs = [*dict.fromkeys(items).items(), *(pairs[i] for i in places)]

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (), None, None, iter(self._pairs)


class _Pickler(pickle.Pickler):
    memory: Memory
    overlaps: Overlaps

    @override
    def reducer_override(self, value: Any, /) -> Any:
        """Isn't called for numbers, texts, bytes, and the built-in collections."""
        if value is self.memory:
            return Memory, ()
        if value is Memory or value is dict or type(value) in (Arranged, Call):
            return NotImplemented
        if type(value) is getattr(sys.modules.get("numpy"), "ndarray", None):
            return self.overlaps.reduce_array(value)
        if _is_of_array(value):
            return NotImplemented
        raise pickle.PicklingError


def _is_of_array(value: Any) -> bool:
    """Tells an array's dtype, and the classes and functions that their pickles name."""
    numpy = sys.modules.get("numpy")
    if numpy is None:
        return False
    kind = type(value)
    if value is numpy.dtype:
        return True
    is_named = kind in _NAMED
    if not is_named and not issubclass(kind, numpy.dtype):
        return False
    return str((value if is_named else kind).__module__).partition(".")[0] == "numpy"


def dump(memory: Memory, items: dict[Any, Any] | Arranged, sink: Sink, overlaps: Overlaps) -> bool:
    """Does what picklers.dumper's function does; False if there is a value of another type."""
    pickler = _Pickler(sink, 5, buffer_callback=sink.take_buffer)
    pickler.memory, pickler.overlaps = memory, overlaps
    try:
        pickler.dump((memory, items))
    except Exception:  # noqa: BLE001  the other pickler knows what a failure means
        return False
    return True
