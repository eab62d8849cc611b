"""Lets numpy's arrays that share bytes in a memory share them after a restore.

numpy pickles a view as a copy. So a first pickle notes the arrays. If some overlap, a second one
has their bytes once, and each of them as a view. The pickle names only numpy. sharedbytes finds the
objects for which that isn't possible.
"""

from __future__ import annotations

import array as arrays
import ctypes
import functools
import gc
import pickle
import sys
from bisect import bisect_right
from itertools import chain, combinations
from operator import attrgetter, itemgetter
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory import sharedbytes, tables
from snakepit._sessions.memory.layout import MIN_PART
from snakepit._sessions.memory.mappings import address_of
from snakepit._sessions.memory.sharedbytes import MAX_WORK, Conflict, Family, Span
from snakepit._sessions.pickling.deferred import Call
from snakepit._values.libraries import is_from

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

# More arrays whose bounds overlap count as sharing bytes, without a look at each pair.
_MAX_COMPARED: Final = 128
# The memory may have such an object itself, so an array over one is always pickled as its view.
_BUFFERS: Final = (bytearray, arrays.array)


class Overlaps:
    """Follows the arrays of one checkpoint."""

    def __init__(self) -> None:
        self._by_owner: dict[int, dict[int, tuple[Any, Family]]] = {}
        self._apart: dict[int, object] = {}  # it keeps each array alive, and so its id
        self._storages: list[Any] = []
        self._shared: list[Span] = []

    def note_storage(self, data: object) -> None:
        """Takes the bytes of a tensor's storage."""
        self._storages.append(data)

    def conflict(self) -> Conflict | None:
        """Follows a first pickle, and finds sharing that would be lost."""
        for noted in self._by_owner.values():
            array, _ = next(iter(noted.values()))
            owner = _owner_of(array)
            for span in _spans_of(noted) if sharedbytes.may_be_file(owner) else ():
                if sharedbytes.writes_to_file(span):
                    return Conflict(span, None)
        return next(filter(None, map(sharedbytes.conflict_in, self._groups())), None)

    def spans(self) -> list[Span]:
        """Lists all that a first pickle has."""
        numpy = sys.modules.get("numpy")
        storages = [numpy.frombuffer(data, "u1") for data in self._storages] if numpy else []
        of_tensors = [Span(*bounds_of(data), data, Family.STORAGE) for data in storages]
        return [*chain.from_iterable(map(_spans_of, self._by_owner.values())), *of_tensors]

    def find(self) -> bool:
        """Ends the first pickle, and tells whether a second one is needed."""
        for group in self._groups():
            views = [span for span in group if span.family is Family.VIEWS]
            views = [span for span in views if type(_owner_of(span.array)) not in _BUFFERS]
            self._shared += map(_bytes_of, filter(_share_bytes, sharedbytes.groups_of(views)))
        self._shared.sort(key=attrgetter("start"))
        self._apart.update({id(span.array): span.array for span in self._shared})
        return bool(self._shared)

    def _groups(self) -> Iterator[list[Span]]:
        if self._storages:  # nothing tells whose bytes a tensor has
            yield from sharedbytes.groups_of(self.spans())
            return
        for noted in self._by_owner.values():
            if len(noted) > 1 and any(f is not Family.FRAMES for _, f in noted.values()):
                yield from sharedbytes.groups_of(_spans_of(noted))

    def reducer_of(self, kind: type, usual: Callable[[Any], Any]) -> Callable[[Any], Any]:
        """Takes the reducer of a class, and gives the one that this checkpoint needs."""
        ndarray = getattr(sys.modules.get("numpy"), "ndarray", ())
        if kind is ndarray:
            return self.reduce_array
        if issubclass(kind, ndarray):
            return functools.partial(self._reduce_subclass, usual)
        frame = getattr(sys.modules.get("pandas.core.generic"), "NDFrame", ())
        if issubclass(kind, (frame, getattr(sys.modules.get("pandas"), "Index", ()))):
            return lambda value: self._set_apart(value, usual(value))
        if is_from(kind, "pandas") and not issubclass(kind, _extension_array()):
            return functools.partial(self._reduce_view_of_frame, usual)
        return usual

    def _set_apart(self, value: Any, reduced: Any) -> Any:
        """Leaves out what pandas shares until a write, since a pickle has no record of that."""
        match reduced:
            case (_, _, {"_mgr": manager}, *_):
                pass
            case _:
                manager = vars(value).get("_mgr")
        held = [vars(value).get("_data")] if manager is None else [b.values for b in manager.blocks]
        for array in chain.from_iterable(map(arrays_in, held)):
            self._apart[id(array)] = array
            if manager is not None:  # an index can't be written
                self._note(array, _owner_of(array), Family.FRAMES)
        return reduced

    def _reduce_view_of_frame(self, usual: Callable[[Any], Any], value: Any) -> Any:
        """Leaves out the columns by which a groupby or its like only reads its frame."""
        self._apart.update(
            {id(array): array for array in arrays_in(getattr(value, "__dict__", {}))}
        )
        return usual(value)

    def reduce_array(self, array: Any) -> Any:
        """Reduces an array of numpy's own class."""
        place = None if id(array) in self._apart else self._place_of(array)
        return _reduce_alone(array) if place is None else _reduce_view(array, *place)

    def _reduce_subclass(self, usual: Callable[[Any], Any], array: Any) -> Any:
        attributes = tables.attributes_of(array)
        if attributes is None:
            self._note(array, _owner_of(array), Family.COPY)
            return usual(array)
        for mask in arrays_in(attributes.get("_mask")):
            self._place_of(mask)
        place = None if id(array) in self._apart else self._place_of(array)
        if place is None:
            return usual(array)
        make, arguments, *rest = _reduce_view(array, *place)
        made = Call(sys.modules["numpy"].ndarray.__new__, make, *arguments)
        filled = Call(dict.update, Call(getattr, made, "__dict__", {}), attributes)
        return itemgetter(0), ((made, filled),), *rest

    def _place_of(self, array: Any) -> tuple[Any, int] | None:
        """Notes an array. If it's to be a view, gives the object with its bytes and its offset."""
        owner = _owner_of(array)
        if array.dtype.hasobject:
            self._note(array, owner, Family.COPY)
            return None
        self._note(array, owner, Family.VIEWS)
        if not array.nbytes:
            return None
        if type(owner) in _BUFFERS:
            return _place_in(owner, array)
        if not self._shared:
            return None
        address = array.ctypes.data
        start, end = _bounds_at(array, address)
        span = self._shared[bisect_right(self._shared, start, key=attrgetter("start")) - 1]
        is_inside = span.start <= start and end <= span.end
        return (span.array, address - span.start) if is_inside else None

    def _note(self, array: Any, owner: object, family: Family) -> None:
        if not self._shared:
            self._by_owner.setdefault(id(owner), {})[id(array)] = array, family


def _owner_of(array: Any) -> object:
    """Gives the last of the bases. as_strided puts an object of its own between them."""
    owner, ndarray = array, sys.modules["numpy"].ndarray
    while True:
        base = owner.obj if type(owner) is memoryview else None
        if isinstance(owner, ndarray) or type(owner).__name__ == "DummyArray":
            base = owner.base
        if base is None:
            return owner
        owner = base


def _spans_of(noted: dict[int, tuple[Any, Family]]) -> list[Span]:
    return [Span(*bounds_of(one), one, family) for one, family in noted.values() if one.nbytes]


def _place_in(owner: Any, array: Any) -> tuple[Call, int]:
    whole = memoryview(owner)
    is_whole = array.flags.forc and array.nbytes == whole.nbytes
    offset = 0 if is_whole else array.ctypes.data - address_of(whole)
    return Call(sys.modules["numpy"].frombuffer, owner, "u1"), offset  # it forbids a resize


def _share_bytes(group: list[Span]) -> bool:
    """Tells whether a write to one array shows in another. Two columns of a matrix share none."""
    views = [span.array for span in group]
    if not any(view.flags.writeable for view in views):
        return False
    may_share = sys.modules["numpy"].may_share_memory
    pairs = combinations(views, 2)
    return len(views) > _MAX_COMPARED or any(may_share(a, b, MAX_WORK) for a, b in pairs)


def _bytes_of(group: list[Span]) -> Span:
    """Gives an array of the bytes that a group covers. The rest of their base isn't stored."""
    start, end = group[0].start, max(span.end for span in group)
    start -= start % max(span.array.dtype.alignment for span in group)
    data: Any = (ctypes.c_char * (end - start)).from_address(start)
    data.owner = group[0].array
    return Span(start, end, sys.modules["numpy"].frombuffer(data, "uint8"))


def _reduce_alone(array: Any) -> Any:
    """Gives a large array of times its own buffer, as others have. numpy would copy it."""
    if array.dtype.kind not in "mM" or array.nbytes < MIN_PART or not array.flags.forc:
        return array.__reduce_ex__(5)
    buffer = pickle.PickleBuffer(array.view("i8"))
    return type(array), (array.shape, array.dtype, buffer, 0, array.strides)


def _reduce_view(view: Any, whole: object, offset: int) -> tuple[Any, ...]:
    arguments = view.shape, view.dtype, whole, offset, view.strides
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


def _extension_array() -> Any:
    return getattr(sys.modules.get("pandas.api.extensions"), "ExtensionArray", ())


def arrays_in(values: object) -> Iterator[Any]:
    """Gives an array, or those that an extension array of pandas consists of."""
    array = getattr(sys.modules.get("numpy"), "ndarray", ())
    extension = _extension_array()
    waiting, seen = [values], set()
    while waiting:
        found = waiting.pop()
        if issubclass(type(found), array):
            yield found
        elif issubclass(type(found), (dict, extension)) and id(found) not in seen:
            seen.add(id(found))
            # From Python 3.13 on, the collector finds nothing in the __dict__ of an instance.
            waiting += dict.values(found) if isinstance(found, dict) else gc.get_referents(found)
