"""Finds the variables that share memory now, and won't after a restore."""

from __future__ import annotations

import collections
import contextlib
import gc
import itertools
import sys
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from snakepit._interpreter.confined import objects, views
from snakepit._interpreter.confined.imported import class_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

# So many objects are looked at for each variable.
_MAX_OBJECTS: Final = 1000
# The search ends after so many arrays, since each takes longer than its pickle.
_MAX_SPANS: Final = 5000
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
    is_writable: bool
    owner: int
    """The id of the object whose memory this will be after a restore."""


def names_of_unshared(items: dict[str, Any]) -> list[str]:
    """Gives the variables whose copies won't see each other's writes. Follows their pickle."""
    spans: list[tuple[_Span, str]] = []
    images: list[tuple[int, str]] = []
    for name, value in items.items():
        if len(spans) >= _MAX_SPANS:
            break
        with contextlib.suppress(BaseException):  # an odd class mustn't cost the checkpoint
            for found in _objects_in(value):
                with contextlib.suppress(Exception):  # as for a tensor that isn't in memory
                    spans += [(span, name) for span in _spans_of(found) if span.start < span.end]
                    if _is_image_over_buffer(found):
                        images.append((found.width * found.height, name))
    largest = max((span.end - span.start for span, _ in spans if span.is_writable), default=-1)
    unshared = {name for pixels, name in images if pixels <= largest}
    for group in _overlapping(spans):
        owners = {span.owner for span, _ in group}
        if len(owners) > 1 and any(span.is_writable for span, _ in group):
            unshared.update(name for _, name in group)
    return [name for name in items if name in unshared]


def _objects_in(value: Any) -> Iterator[Any]:
    """Searches containers and the objects of cells' classes, breadth first. Skips scalars."""
    levels: collections.deque[Iterable[Any]] = collections.deque([[value]])
    left = _MAX_OBJECTS
    while levels and left:
        level = list(itertools.islice(levels.popleft(), left))
        left -= len(level)
        for found in (found for found in level if id(type(found)) not in _SCALARS):
            kind = type(found)
            container = next((base for base in _CONTAINERS if issubclass(kind, base)), None)
            if container is not None:
                levels.append(_CONTAINERS[container](found))
                continue
            yield found
            if objects.is_own(kind):
                levels.append(gc.get_referents(found))


def _spans_of(value: Any) -> list[_Span]:
    kind, numpy = type(value), sys.modules.get("numpy")
    if numpy is None:
        return []
    if issubclass(kind, numpy.ndarray):
        return [_span_of(value, views.whole_of(value))]
    if issubclass(kind, numpy.void) and value.base is not None:  # asarray would copy any other
        return [_span_of(numpy.asarray(value), value)]
    if kind is bytearray or kind is class_of("array", "array"):
        return [_span_of(numpy.frombuffer(value, "u1"), value)]
    if issubclass(kind, class_of("torch", "Tensor")):
        return [_span_of(value.detach().numpy(), value)]
    if issubclass(kind, class_of("pyarrow.lib", "Array")):
        buffers = [buffer for buffer in value.buffers() if buffer is not None]
        return [
            _Span(b.address, b.address + b.size, is_writable=False, owner=id(value))
            for b in buffers
        ]
    if issubclass(kind, class_of("pandas.core.generic", "NDFrame")):
        return _spans_of_frame(value)
    return []


def _spans_of_frame(frame: Any) -> list[_Span]:
    pandas, numpy = sys.modules["pandas"], sys.modules["numpy"]
    has_option = pandas.__version__.startswith(("1.", "2."))
    copies_on_write = not has_option or pandas.options.mode.copy_on_write is True
    arrays = [block.values for block in frame._mgr.blocks]  # noqa: SLF001
    owner = _COPY_ON_WRITE if copies_on_write else frame
    return [_span_of(array, owner) for array in arrays if isinstance(array, numpy.ndarray)]


def _span_of(array: Any, owner: object) -> _Span:
    ndarray = sys.modules["numpy"].ndarray
    plain = ndarray.view(array, ndarray)  # no code of a subclass runs
    start, end = views.bounds_of(plain) if plain.size else (0, 0)
    return _Span(start, end, plain.flags.writeable, id(owner))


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
