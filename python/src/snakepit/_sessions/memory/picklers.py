"""The rules by which a memory is pickled. The interpreter shares the reducers of objects."""

from __future__ import annotations

import copyreg
import io
import operator
import pathlib
import pickle
import sys
import weakref
from collections.abc import Callable
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any, Final, NoReturn

from snakepit._sessions.memory import (
    copies,
    cycles,
    dicts,
    exceptions,
    modules,
    names,
    ofworker,
    records,
    shapes,
    symbolic,
    tables,
    tensors,
    wrappers,
)
from snakepit._sessions.pickling import cloud
from snakepit._sessions.pickling.deep import DeepPickler
from snakepit._sessions.pickling.pickler import Pickler, Rule
from snakepit._values.annotations import make_readable

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from snakepit._sessions.memory.overlaps import Overlaps
    from snakepit._sessions.pickling.pickler import Sink

_REDUCE: Final = operator.methodcaller("__reduce_ex__", 5)


class _Reducers(dict[type, Any]):
    """A pickler's dispatch table. It looks at each further class once."""

    def __init__(
        self,
        known: Mapping[type, Any],
        meet: Callable[[type], None] | None,
        overlaps: Overlaps | None,
    ) -> None:
        super().__init__(known)
        self._meet = meet
        self._overlaps = overlaps
        self._storages = tensors.Storages(None)
        self.found: list[type] = []
        """The further classes that the present pickle has objects of."""

    def begin_pickle(self) -> None:
        note = None if self._overlaps is None else self._overlaps.note_storage
        self._storages = tensors.Storages(note)
        while self.found:
            del self[self.found.pop()]

    def __missing__(self, kind: type) -> Any:
        if issubclass(kind, type):  # the pickler names classes itself
            raise KeyError(kind)
        if self._meet is not None:
            self._meet(kind)
        self[kind] = tensors.reducer_of(kind, self._storages) or reducer_of(kind)
        if self._overlaps is not None:
            self[kind] = self._overlaps.reducer_of(kind, self[kind])
        if not ofworker.is_of_adapter(kind):  # no pickle names that class
            self.found.append(kind)
        return self[kind]


def reducer_of(kind: type) -> Callable[[Any], Any]:
    """Chooses how the objects of a class are pickled."""
    if kind is object:
        return ofworker.marker_reducer()
    if ofworker.is_of_adapter(kind):
        return ofworker.reduce_adapter
    if any(_is_of_call(base) for base in kind.__mro__):
        return _refusal(
            f"a {kind.__name__} belongs to its call and its worker; keep what you need of it"
        )
    if kind in weakref.ProxyTypes:
        return _refusal("a weakref.proxy would come back as a copy of its object")
    if issubclass(kind, getattr(sys.modules.get("tempfile"), "TemporaryDirectory", ())):
        return _refusal("a TemporaryDirectory would come back without its files")
    if kind in (pathlib.PosixPath, pathlib.PurePosixPath):
        return ofworker.path_reducer() or _REDUCE
    if issubclass(kind, wrappers.DESCRIPTORS):
        return wrappers.reduce_descriptor
    if issubclass(kind, BaseException):
        return exceptions.reducer_of(kind)
    found = (module.reducer_of(kind) for module in (tables, records, dicts, symbolic))
    return cycles.reducer_of(kind, next(filter(None, found), _REDUCE))


def _refusal(reason: str) -> Callable[[Any], NoReturn]:
    def refuse(_value: object) -> NoReturn:
        raise pickle.PicklingError(reason)

    return refuse


def _is_of_call(kind: type) -> bool:
    """Goes by the name, since these classes import this package."""
    is_ours = str(kind.__module__).partition(".")[0] == "snakepit"
    return is_ours and kind.__name__ in ("Context", "Session")


def _reduce_module(_pickler: Pickler, module: ModuleType) -> Any:
    return modules.reduce(module) if type(module) is ModuleType else None


def _reduce_wrapper(_pickler: Pickler, value: Any) -> Any:
    """Reduces what functools has made of a function, unless its own name leads to it."""
    if not wrappers.is_function(value) or names.is_decorated_def(value):
        return None
    if not hasattr(value, "__qualname__"):
        return wrappers.reduce_function(value)
    if names.is_bound_at_start(value):
        return None
    other = names.other_name_of_function(value)
    if other is None:
        return wrappers.reduce_function(value)
    return names.find, (*other, value.__name__)


def _reduce_function(pickler: Pickler, function: FunctionType) -> Any:
    make_readable(function)
    named = _reduce_to_name(function)
    if named is None and (_is_bound_by_call(function) or not cloud.has_name(function)):
        return copies.reduce_function(pickler, function)
    return named


def _reduce_class(pickler: Pickler, kind: type) -> Any:
    generic = vars(kind).get("__pydantic_generic_metadata__")
    if generic and generic["origin"] is not None:  # pydantic makes Page[str] once, at its first use
        return operator.getitem, (generic["origin"], generic["args"])
    if type(kind) in copyreg.dispatch_table:  # a metaclass knows how, as that of sympy's functions
        return copyreg.dispatch_table[type(kind)](kind)
    named = _reduce_to_name(kind)
    if named is not None:
        return named
    copy = cloud.copy_of_class(kind, always=_is_bound_by_call(kind))
    if copy is None:
        return None
    copies.refuse_hooks(kind)
    return copies.reduce_class(pickler, kind, copy, copies.namespaces_of(kind))


def _reduce_to_name(value: Any) -> Any:
    """Reduces a class or a function that a new worker has where pickle wouldn't look now."""
    is_bound_now = names.is_bound_now(value)
    if names.is_bound_at_start(value):
        place = value.__module__, value.__qualname__
        return None if is_bound_now else (names.find, (*place, value.__name__))
    is_class = isinstance(value, type)
    other = names.other_name_of(value) if is_class else names.other_name_of_function(value)
    if other is None and not is_bound_now:
        other = names.place_in_library(value)
    return None if other is None else (names.find, (*other, value.__name__))


def _is_bound_by_call(value: Any) -> bool:
    return names.is_bound_now(value) and not names.is_bound_at_start(value)


def _reduce_decorated(_pickler: Pickler, value: Any) -> Any:
    """Names an object that a decorator has made of a ``def`` or a class."""
    is_object = not issubclass(type(value), (type, FunctionType))
    return value.__qualname__ if is_object and names.is_decorated_def(value) else None


RULES: Final = (
    Rule(ModuleType, _reduce_module),
    Rule(Callable, _reduce_wrapper),
    Rule(FunctionType, _reduce_function),
    Rule(type, _reduce_class),
    Rule(Callable, _reduce_decorated),
)


def dumper(
    memory: dict[Any, Any],
    rules: Sequence[Rule] = RULES,
    *,
    stand_in: Callable[[object], object] | None = None,
    with_shapes: bool = False,
    meet: Callable[[type], None] | None = None,
    overlaps: Overlaps | None = None,
    is_deep: bool = False,
) -> Callable[[dict[Any, Any], Sink], None]:
    """Makes a function that pickles some items of a memory. Pickler explains most arguments.

    meet gets each class before the first of its objects is reduced. With is_deep the function is
    slower, takes no stand_in, and follows any number of links.
    """
    reducers = _Reducers({**cloud.REDUCERS, **copies.reducers()}, meet, overlaps)
    reducers.pop(io.TextIOWrapper, None)  # cloudpickle would turn an open file into a StringIO
    reducers.pop(memoryview, None)  # and a view into bytes

    def reduce_memory(found: dict[Any, Any]) -> Any:
        return (type(memory), ()) if found is memory else found.__reduce_ex__(5)

    reducers[type(memory)] = reduce_memory

    def dump(items: dict[Any, Any], sink: Sink) -> None:
        reducers.begin_pickle()
        if is_deep:
            pickler = DeepPickler(sink, rules, reducers)
            pair = pickler.flattened((memory, items))
        else:
            pickler, pair = Pickler(sink, rules, reducers, stand_in), (memory, items)
        pickler.dump(shapes.Checked(pair, reducers.found) if with_shapes else pair)

    return dump
