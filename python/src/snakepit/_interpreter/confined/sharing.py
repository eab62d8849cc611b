"""Finds the variables that share memory now, and won't after a restore."""

from __future__ import annotations

import collections
import contextlib
import gc
import itertools
import mmap
import sys
import types
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final

from snakepit._interpreter.confined import objects, paths, views
from snakepit._interpreter.confined.imported import class_of
from snakepit._sessions.memory import overlaps
from snakepit._sessions.memory.image import Allocation

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

# So many objects are looked at for each variable, and so many in all, of which no scalar is one.
_MAX_OBJECTS: Final = 1000
_MAX_IN_ALL: Final = 10_000
_SCALARS: Final = frozenset(map(id, (int, float, str, bytes, bool, type(None))))
# No code of a subclass runs in these.
_CONTAINERS: Final[dict[type, Callable[[Any], Iterable[Any]]]] = {
    dict: dict.values,
    list: list.__iter__,
    tuple: tuple.__iter__,
    collections.deque: collections.deque.__iter__,
}
# Stands for the memory of all frames, which pandas copies before a write could show in another.
_COPY_ON_WRITE: Final = object()


@dataclass(frozen=True, slots=True)
class _Span:
    """The addresses between an object's first and last byte."""

    start: int
    end: int
    owner: int
    """The id of the object, or the address of the storage, whose memory it has after a restore."""
    is_writable: bool = False
    loses_file: bool = False
    """It's in a mapping now, and will be a copy."""


@dataclass(slots=True)
class Unshared:
    """The names of variables that come back as copies."""

    from_others: list[str]
    from_files: list[str]


def find(items: dict[str, Any]) -> Unshared:
    """Is called after the pickle of the variables."""
    spans, images = _search(items) if "numpy" in sys.modules else ([], [])
    largest = max((span.end - span.start for span, _ in spans if span.is_writable), default=-1)
    from_others = {name for pixels, name in images if pixels <= largest}
    for group in _overlapping(spans):
        owners = {span.owner for span, _ in group}
        if len(owners) > 1 and any(span.is_writable for span, _ in group):
            from_others.update(name for _, name in group)
    from_files = dict.fromkeys(name for span, name in spans if span.loses_file)
    return Unshared([name for name in items if name in from_others], list(from_files))


def _search(items: dict[str, Any]) -> tuple[list[tuple[_Span, str]], list[tuple[int, str]]]:
    """Gives the spans, and the pixels of each image over a buffer, with their variables' names."""
    spans: list[tuple[_Span, str]] = []
    images: list[tuple[int, str]] = []
    for found, name in itertools.islice(_objects_of(items), _MAX_IN_ALL):
        with contextlib.suppress(BaseException):  # as for a tensor that isn't in memory
            spans += [(span, name) for span in _spans_of(found) if span.start < span.end]
            if _is_image_over_buffer(found):
                images.append((found.width * found.height, name))
    return spans, images


def _objects_of(items: dict[str, Any]) -> Iterator[tuple[Any, str]]:
    """Gives the variables first, so that no long list hides one of them."""
    yield from ((value, name) for name, value in items.items() if id(type(value)) not in _SCALARS)
    for name, value in items.items():
        with contextlib.suppress(Exception):  # an odd class mustn't cost the checkpoint
            yield from ((found, name) for found in _objects_in(value))


def _objects_in(value: Any) -> Iterator[Any]:
    """Searches breadth first, and skips scalars."""
    levels = collections.deque([_parts_of(value)])
    left = _MAX_OBJECTS
    while levels and left:
        level = list(itertools.islice(levels.popleft(), left))
        left -= len(level)
        for found in (found for found in level if id(type(found)) not in _SCALARS):
            yield found
            levels.append(_parts_of(found))


def _parts_of(value: Any) -> Iterable[Any]:
    kind = type(value)
    for container, parts in _CONTAINERS.items():
        if issubclass(kind, container):
            return parts(value)
    return gc.get_referents(value) if kind is types.SimpleNamespace or objects.is_own(kind) else ()


def _spans_of(value: Any) -> list[_Span]:
    kind, numpy = type(value), sys.modules["numpy"]
    if issubclass(kind, numpy.ndarray):
        return _spans_of_array(value)
    if issubclass(kind, numpy.void) and value.base is not None:  # asarray would copy any other
        return [_span_of(numpy.asarray(value), value)]
    if kind is bytearray or kind is class_of("array", "array"):
        return [_span_of(numpy.frombuffer(value, "u1"), value)]
    if issubclass(kind, class_of("torch", "Tensor")):
        span, storage = _span_of(value.detach().numpy(), value), value.untyped_storage().data_ptr()
        return [replace(span, owner=storage)]
    if issubclass(kind, class_of("pyarrow.lib", "Array")):
        buffers = [buffer for buffer in value.buffers() if buffer is not None]
        return [_Span(b.address, b.address + b.size, id(value)) for b in buffers]
    if issubclass(kind, class_of("pandas.core.generic", "NDFrame")):
        return _spans_of_frame(value)
    if issubclass(kind, class_of("pandas.api.extensions", "ExtensionArray")):
        return [_span_of(array, value, may_map=True) for array in overlaps.arrays_in(value)]
    return []


def _spans_of_array(array: Any) -> list[_Span]:
    spans = [_span_of(array, views.whole_of(array), may_map=True)]
    if issubclass(type(array), class_of("numpy.ma", "MaskedArray")):
        spans += [_span_of(mask, array) for mask in overlaps.arrays_in(vars(array).get("_mask"))]
    return spans


def _spans_of_frame(frame: Any) -> list[_Span]:
    pandas = sys.modules["pandas"]
    has_option = pandas.__version__.startswith(("1.", "2."))
    copies_on_write = not has_option or pandas.options.mode.copy_on_write is True
    owner = _COPY_ON_WRITE if copies_on_write else frame
    blocks = frame._mgr.blocks  # noqa: SLF001
    arrays = [array for block in blocks for array in overlaps.arrays_in(block.values)]
    return [_span_of(array, owner, may_map=not array.flags.writeable) for array in arrays]


def _span_of(array: Any, owner: object, *, may_map: bool = False) -> _Span:
    """Takes with may_map an array that maps its file again if `paths` can do that."""
    ndarray = sys.modules["numpy"].ndarray
    plain = ndarray.view(array, ndarray)  # no code of a subclass runs
    start, end = overlaps.bounds_of(plain) if plain.size else (0, 0)
    loses_file = _is_over_mapping(array) and not (may_map and paths.reduce(array))
    return _Span(start, end, id(owner), plain.flags.writeable, loses_file)


def _is_over_mapping(array: Any) -> bool:
    """Leaves out the private mappings of a restore and of np.memmap, whose writes reach no file."""
    whole = paths.last_base_of(array)
    buffer = whole.base.obj if isinstance(whole.base, memoryview) else whole.base
    is_private = isinstance(buffer, Allocation) or getattr(whole, "mode", None) == "c"
    return isinstance(buffer, mmap.mmap) and not is_private


def _is_image_over_buffer(value: Any) -> bool:
    """Pillow doesn't tell the buffer, but marks such an image, and an opened one, as read-only."""
    if not issubclass(type(value), class_of("PIL.Image", "Image")):
        return False
    return not isinstance(value, class_of("PIL.ImageFile", "ImageFile")) and bool(value.readonly)


def _overlapping(spans: list[tuple[_Span, str]]) -> Iterator[list[tuple[_Span, str]]]:
    group: list[tuple[_Span, str]] = []
    end = 0
    for span, name in sorted(spans, key=lambda found: found[0].start):
        if span.start >= end:
            yield group
            group = []
        group.append((span, name))
        end = max(end, span.end)
    yield group
