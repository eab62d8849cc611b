"""Pickles linked objects of any depth. A pickler recurses, and stops after some hundred links.

A walk without recursion visits the objects in the pickler's order, and lists steps that the pickle
has before its value:

- An object that has many levels below it is a step. Later steps only refer to it.
- An object to which a cycle leads back is made empty at its first use, and a step fills it.

So an object is complete before another uses it, unless both are in one cycle, as in any pickle. The
steps name only the standard library, and an unpickler doesn't recurse.
"""

from __future__ import annotations

import itertools
import operator
import pickle
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

from snakepit._sessions.pickling.pickler import Pickler

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from snakepit._sessions.pickling.pickler import Rule, Sink

_MAX_HEIGHT: Final = 60
"""Each level costs the pickler up to three of its recursions."""
_MAX_DEPTH: Final = 2_000_000
"""Ends the walk of a ``__reduce__`` that makes a new object each time."""
_PACE: Final = 4096
_ON_PATH: Final = -1
_ATOMS: Final = frozenset(
    {type(None), bool, int, float, str, bytes, bytearray, pickle.PickleBuffer}
)
_CODE: Final = (type, FunctionType, BuiltinFunctionType, ModuleType)
_EMPTY: Final[dict[Any, bytes]] = {
    list: pickle.EMPTY_LIST,
    dict: pickle.EMPTY_DICT,
    set: pickle.EMPTY_SET,
}


class _Reduced:
    """Is pickled as what it holds."""

    __slots__ = ("parts",)

    def __init__(self, *parts: Any) -> None:
        self.parts = parts


class _Frame:
    """An object on the walk's path."""

    __slots__ = ("height", "is_reached_again", "left", "value")

    def __init__(self, value: Any, parts: Iterator[Any]) -> None:
        self.value, self.left = value, parts
        self.height = 0
        self.is_reached_again = False


class DeepPickler(Pickler):
    """Writes one pickle. It takes several times as long as a Pickler."""

    def __init__(self, sink: Sink, rules: Sequence[Rule], table: Mapping[type, Any]) -> None:
        super().__init__(sink, rules, table)
        self._sink, self._table = sink, table
        self._reduced: dict[int, tuple[Any, Any]] = {}  # it keeps each object alive, and so its id
        self._steps: list[Any] = []
        self._empty: list[Any] = []
        """The built-in containers that a step fills."""

    def flattened(self, value: object) -> object:
        """Gives what is unpickled as the value. Call it once, before dump."""
        self._walk(value)
        # No reducer is asked for a built-in container. So the pickle begins with the empty ones.
        remember = pickle.MEMOIZE + pickle.POP
        self._sink.write(b"".join(_EMPTY[type(empty)] + remember for empty in self._empty))
        self.memo = {id(empty): (i, empty) for i, empty in enumerate(self._empty)}
        return _Reduced(operator.getitem, ((self._steps, value), 1))

    @override
    def reducer_override(self, value: object) -> Any:
        if type(value) is _Reduced:
            return value.parts
        if id(value) not in self._reduced:
            return super().reducer_override(value)
        return _with_iterators(self._reduced[id(value)][1])

    def _walk(self, root: object) -> None:
        heights: dict[int, int] = {id(root): _ON_PATH}
        frames = {id(root): _Frame(root, self._parts_of(root))}  # the path, in its order
        path = list(frames.values())
        while path:
            frame = path[-1]
            part = next(frame.left, frame)
            if part is frame:
                del frames[id(path.pop().value)]
                height = heights[id(frame.value)] = self._finish(frame)
                if path:
                    path[-1].height = max(path[-1].height, height)
            elif type(part) in _ATOMS or issubclass(type(part), _CODE):
                continue
            elif id(part) in frames:
                frames[id(part)].is_reached_again = True
            elif id(part) in heights:
                frame.height = max(frame.height, heights[id(part)])
            else:
                self._pace(len(heights), len(path))
                heights[id(part)] = _ON_PATH
                path.append(frames.setdefault(id(part), _Frame(part, self._parts_of(part))))

    def _pace(self, count: int, depth: int) -> None:
        if depth > _MAX_DEPTH:
            msg = f"a path through it has more than {_MAX_DEPTH:,} objects and containers"
            raise RecursionError(msg)
        if not count % _PACE:
            self._sink.write(b"")  # a sink raises to stop the work

    def _parts_of(self, value: Any) -> Iterator[Any]:
        kind = type(value)
        if kind is dict:
            return itertools.chain.from_iterable(value.items())
        if kind in (list, tuple, set, frozenset):
            return iter(value)
        reduced = super().reducer_override(value)
        if reduced is NotImplemented:
            reduced = self._table[kind](value)
        if type(reduced) is tuple:
            reduced = tuple(_listed(i, part) for i, part in enumerate(reduced))
        self._reduced[id(value)] = value, reduced
        if type(reduced) is not tuple:
            return iter(())
        _, arguments, *rest = reduced
        return itertools.chain(arguments, *(part or () for part in rest[1:3]), rest[:1])

    def _finish(self, frame: _Frame) -> int:
        """Adds the step that an object needs, and gives how deep a later use of it recurses."""
        filling = self._filling_of(frame.value) if frame.is_reached_again else None
        if filling is None and frame.height < _MAX_HEIGHT:
            return frame.height + 1
        self._steps.append(frame.value if filling is None else filling)
        return 0

    def _filling_of(self, value: Any) -> _Reduced | None:
        """Has an object made empty, and gives what fills it; None if it's complete when made."""
        kind, same = type(value), (operator.getitem, ((value,), 0))
        if kind in _EMPTY:
            self._empty.append(value)
            fill = list.extend if kind is list else kind.update
            return _Reduced(fill, (value, list(value.items() if kind is dict else value)))
        _, reduced = self._reduced.get(id(value), (value, ""))
        if type(reduced) is not tuple or all(part is None for part in reduced[2:]):
            return None
        self._reduced[id(value)] = value, reduced[:2]
        return _Reduced(*_with_iterators((*same, *reduced[2:])))


_ITERATORS: Final = (3, 4)
"""The places of an object's items and of its pairs in what a ``__reduce__`` gives."""


def _listed(place: int, part: Any) -> Any:
    return list(part) if place in _ITERATORS and part is not None else part


def _with_iterators(reduced: Any) -> Any:
    if type(reduced) is not tuple or len(reduced) <= _ITERATORS[0]:
        return reduced
    return tuple(iter(p) if i in _ITERATORS and p is not None else p for i, p in enumerate(reduced))
