"""Lets numpy's arrays that share bytes in a memory share them after a restore.

numpy pickles a view as a copy. So a first pickle notes the arrays. If some overlap, a second one
has their bytes once, and each of them as a view. The pickle names only numpy.
"""

from __future__ import annotations

import ctypes
import gc
import sys
from bisect import bisect_right
from itertools import combinations
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

# More arrays whose bounds overlap count as sharing bytes, without a look at each pair.
_MAX_COMPARED: Final = 32
_MAX_WORK: Final = 1000  # of numpy for one pair, after which that counts as sharing
# Arrays that have more bytes between their items, and more than of their own, come back as copies.
# Two views of one column would else store its whole matrix.
_MAX_GAPS: Final = 1 << 20


class _Span(NamedTuple):
    start: int
    end: int
    array: Any


class Overlaps:
    """Follows the arrays of one checkpoint."""

    def __init__(self) -> None:
        self._by_owner: dict[int, list[Any]] = {}
        self._apart: dict[int, object] = {}  # it keeps each array alive, and so its id
        self._shared: list[_Span] = []

    def note(self, array: Any) -> None:
        """Takes an array of the first pickle."""
        if id(array) not in self._apart:
            self._by_owner.setdefault(id(_owner_of(array)), []).append(array)

    def find(self) -> bool:
        """Ends the first pickle, and tells whether a second one is needed."""
        for arrays in self._by_owner.values():
            if len(arrays) > 1:
                self._shared += [_bytes_of(g) for g in _groups_of(arrays) if _is_kept_together(g)]
        self._shared.sort(key=attrgetter("start"))
        self._apart.update({id(span.array): span.array for span in self._shared})
        return bool(self._shared)

    def reducer_of(self, kind: type, usual: Callable[[Any], Any]) -> Callable[[Any], Any]:
        """Takes the reducer of a class, and gives the one that this checkpoint needs."""
        if kind is getattr(sys.modules.get("numpy"), "ndarray", None):
            return self._reduce_array
        frame = getattr(sys.modules.get("pandas.core.generic"), "NDFrame", ())
        if issubclass(kind, (frame, getattr(sys.modules.get("pandas"), "Index", ()))):
            return lambda value: self._set_apart(value, usual(value))
        return usual

    def _set_apart(self, value: Any, reduced: Any) -> Any:
        """Leaves out what pandas shares until a write, since a pickle has no record of that."""
        match reduced:
            case (_, _, {"_mgr": manager}, *_):
                pass
            case _:
                manager = vars(value).get("_mgr")
        held = [vars(value).get("_data")] if manager is None else [b.values for b in manager.blocks]
        for values in held:
            self._apart.update({id(array): array for array in arrays_in(values)})
        return reduced

    def _reduce_array(self, array: Any) -> Any:
        if not self._shared:
            self.note(array)
        elif id(array) not in self._apart and _is_of_bytes(array):
            address = array.ctypes.data
            start, end = _bounds_at(array, address)
            span = self._shared[bisect_right(self._shared, start, key=attrgetter("start")) - 1]
            if span.start <= start and end <= span.end:
                return _reduce_view(array, span, address)
        return array.__reduce_ex__(5)


def _owner_of(array: Any) -> object:
    """Gives the last of the bases. as_strided puts an object of its own between them."""
    owner = array
    while True:
        base = owner.obj if type(owner) is memoryview else None
        if isinstance(owner, type(array)) or type(owner).__name__ == "DummyArray":
            base = owner.base
        if base is None:
            return owner
        owner = base


def _is_of_bytes(array: Any) -> bool:
    return bool(array.nbytes) and not array.dtype.hasobject


def _groups_of(arrays: list[Any]) -> Iterator[list[_Span]]:
    """Gives the groups of arrays whose bounds overlap."""
    spans = [_Span(*bounds_of(array), array) for array in arrays if _is_of_bytes(array)]
    group: list[_Span] = []
    end = 0
    for span in sorted(spans, key=attrgetter("start")):
        if span.start >= end:
            yield group
            group = []
        group.append(span)
        end = max(end, span.end)
    yield group


def _is_kept_together(group: list[_Span]) -> bool:
    if len(group) <= 1:
        return False
    own = sum(span.array.nbytes for span in group)
    gaps = max(span.end for span in group) - group[0].start - own
    return gaps <= max(own, _MAX_GAPS) and _share_bytes(group)


def _share_bytes(group: list[_Span]) -> bool:
    """Tells whether a write to one array shows in another. Two columns of a matrix share none."""
    arrays = [span.array for span in group]
    if not any(array.flags.writeable for array in arrays):
        return False
    may_share = sys.modules["numpy"].may_share_memory
    pairs = combinations(arrays, 2)
    return len(arrays) > _MAX_COMPARED or any(may_share(a, b, _MAX_WORK) for a, b in pairs)


def _bytes_of(group: list[_Span]) -> _Span:
    """Gives an array of the bytes that a group covers. The rest of their base isn't stored."""
    start, end = group[0].start, max(span.end for span in group)
    start -= start % max(span.array.dtype.alignment for span in group)
    data: Any = (ctypes.c_char * (end - start)).from_address(start)
    data.owner = group[0].array
    return _Span(start, end, sys.modules["numpy"].frombuffer(data, "uint8"))


def _reduce_view(view: Any, span: _Span, address: int) -> tuple[Any, ...]:
    arguments = view.shape, view.dtype, span.array, address - span.start, view.strides
    if view.flags.writeable:
        return type(view), arguments
    return type(view), arguments, False, None, None, type(view).setflags


def bounds_of(array: Any) -> tuple[int, int]:
    """Gives the address of the first byte of an array that isn't empty, and that after its last."""
    return _bounds_at(array, array.ctypes.data)


def _bounds_at(array: Any, address: int) -> tuple[int, int]:
    if array.flags.forc:
        return address, address + array.nbytes
    spans = [(size - 1) * stride for size, stride in zip(array.shape, array.strides, strict=True)]
    first = address + sum(span for span in spans if span < 0)
    return first, first + sum(map(abs, spans)) + array.itemsize


def arrays_in(values: object) -> Iterator[Any]:
    """Gives an array, or those that an extension array of pandas consists of."""
    array = getattr(sys.modules.get("numpy"), "ndarray", ())
    extension = getattr(sys.modules.get("pandas.api.extensions"), "ExtensionArray", ())
    waiting, seen = [values], set()
    while waiting:
        found = waiting.pop()
        if issubclass(type(found), array):
            yield found
        elif issubclass(type(found), (dict, extension)) and id(found) not in seen:
            seen.add(id(found))
            waiting += gc.get_referents(found)
