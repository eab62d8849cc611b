"""Makes the picklers of a memory, and explains their failures."""

from __future__ import annotations

import copyreg
import errno
import functools
import io
import operator
import pathlib
import pickle
import reprlib
import sys
import weakref
from importlib import import_module
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any, Final, NoReturn, Protocol

from snakepit._sessions.memory import (
    copies,
    dicts,
    exceptions,
    methods,
    modules,
    names,
    ofworker,
    records,
    shapes,
    symbolic,
    tables,
    wrappers,
)
from snakepit._values.annotations import make_readable

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

_SHORTAGES: Final = (errno.ENOMEM, errno.EMFILE, errno.ENFILE, errno.ENOSPC, errno.EAGAIN)
# How the containers of the standard library say that another thread has changed them.
_CHANGES: Final = ("changed size during", "changed during iteration", "mutated during iteration")
# In bytes. With these, 32 keys and their reasons fit the store's 64 KiB.
_MAX_KEY: Final = 256
_MAX_REASON: Final = 1024

_NAMED: Final = (type, FunctionType)
_REDUCE: Final = operator.methodcaller("__reduce_ex__", 5)

# cloudpickle's class attribute of this name hides the field that the pickler reads.
_set_reducers: Final = vars(pickle.Pickler)["dispatch_table"].__set__


class Sink(Protocol):
    """Takes the output of a pickler."""

    def write(self, data: Any, /) -> None:
        """Takes the next bytes of the pickle."""
        ...

    def take_buffer(self, buffer: pickle.PickleBuffer, /) -> bool:
        """Takes a buffer, or returns True to leave it in the pickle."""
        ...


class _Reducers(dict[type, Any]):
    """A pickler's dispatch table. It looks at each further class once."""

    def __init__(self, known: Mapping[type, Any]) -> None:
        super().__init__(known)
        self.found: list[type] = []
        """The further classes that the present pickle has objects of."""

    def forget_found(self) -> None:
        while self.found:
            del self[self.found.pop()]

    def __missing__(self, kind: type) -> Any:
        if issubclass(kind, type):  # the pickler names classes itself
            raise KeyError(kind)
        self[kind] = reducer_of(kind)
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
    return next(filter(None, found), _REDUCE)


def _refusal(reason: str) -> Callable[[Any], NoReturn]:
    def refuse(_value: object) -> NoReturn:
        raise pickle.PicklingError(reason)

    return refuse


def _is_of_call(kind: type) -> bool:
    """Goes by the name, since these classes import this package."""
    is_ours = str(kind.__module__).partition(".")[0] == "snakepit"
    return is_ours and kind.__name__ in ("Context", "Session")


@functools.cache
def pickler_class() -> Any:
    """Gives the class of a memory's picklers. It builds on cloudpickle's, if that is installed."""
    base = _cloudpickler() or pickle.Pickler
    inherited = getattr(base, "reducer_override", None)

    def reducer_override(self: Any, value: Any) -> Any:
        reduced = None
        if self.unfinished:
            methods.check_finished(value, self.unfinished)
        if type(value) is FunctionType:
            make_readable(value)
        if type(value) is ModuleType and inherited is not None:
            return modules.reduce(value)
        if inherited is not None and _is_wrapper_to_copy(value):
            return _reduce_wrapper(value)
        if issubclass(type(value), _NAMED):
            reduced = _reduce_named(self, value)
        elif callable(value) and names.is_decorated_def(value):
            reduced = value.__qualname__
        if reduced is None:
            reduced = NotImplemented if inherited is None else inherited(self, value)
        if type(value) is FunctionType:
            return copies.correct_function(self, value, reduced)
        if issubclass(type(value), type) and copies.is_copy(reduced):
            copies.refuse_hooks(value)
            return copies.correct_class(self, value, reduced, copies.namespaces_of(value))
        return reduced

    return type("MemoryPickler", (base,), {"reducer_override": reducer_override, "unfinished": ()})


@functools.cache
def _cloudpickler() -> Any:
    """Gives cloudpickle's Pickler, or None."""
    try:
        found = import_module("cloudpickle").CloudPickler
    except ImportError:
        return None
    return found if issubclass(found, pickle.Pickler) else None  # since version 1.3


def _is_wrapper_to_copy(value: Any) -> bool:
    if not wrappers.is_function(value) or names.is_decorated_def(value):
        return False
    return not hasattr(value, "__qualname__") or not names.is_bound_at_start(value)


def _reduce_wrapper(value: Any) -> Any:
    other = names.other_name_of_function(value) if hasattr(value, "__qualname__") else None
    if other is None:
        return wrappers.reduce_function(value)
    return names.find, (*other, value.__name__)


def _reduce_named(pickler: Any, value: Any) -> Any:
    """Reduces a class or a function. Gives None where the pickler's own way is right."""
    generic = vars(value).get("__pydantic_generic_metadata__")
    if generic and generic["origin"] is not None:  # pydantic makes Page[str] once, at its first use
        return operator.getitem, (generic["origin"], generic["args"])
    if type(value) in copyreg.dispatch_table:  # a metaclass knows how, as that of sympy's functions
        return copyreg.dispatch_table[type(value)](value)
    is_bound_now = names.is_bound_now(value)
    if names.is_bound_at_start(value):
        place = value.__module__, value.__qualname__
        return None if is_bound_now else (names.find, (*place, value.__name__))
    is_class = isinstance(value, type)
    other = names.other_name_of(value) if is_class else names.other_name_of_function(value)
    if other is None and not is_bound_now:
        other = names.place_in_library(value)
    if other is not None:
        return names.find, (*other, value.__name__)
    return _reduce_by_value(pickler, value) if is_bound_now else None


def _reduce_by_value(pickler: Any, value: Any) -> Any:
    """Reduces a class or a function that a call has bound to its own name."""
    if _cloudpickler() is None:
        msg = (
            f"a call has made {value.__module__}.{value.__qualname__}, so a new worker doesn't "
            "have it; install cloudpickle to keep it"
        )
        raise pickle.PicklingError(msg)
    # cloudpickle's public way to ask for this covers whole modules, and all its users.
    if isinstance(value, type):
        return sys.modules[_cloudpickler().__module__]._dynamic_class_reduce(value)  # noqa: SLF001
    return pickler._dynamic_function_reduce(value)  # noqa: SLF001


def dumper(
    memory: dict[Any, Any], base: Any, *, with_shapes: bool = False
) -> Callable[[dict[Any, Any], Sink], None]:
    """Makes a function that pickles some items of a memory with a class of picklers."""
    reducers = _Reducers(copyreg.dispatch_table)
    if _cloudpickler() is not None:
        reducers.update(_cloudpickler().dispatch_table)
        reducers.update(copies.reducers())
    reducers.pop(io.TextIOWrapper, None)  # cloudpickle would turn an open file into a StringIO
    reducers.pop(memoryview, None)  # and a view into bytes

    def reduce_memory(found: dict[Any, Any]) -> Any:
        return (type(memory), ()) if found is memory else found.__reduce_ex__(5)

    reducers[type(memory)] = reduce_memory

    def dump(items: dict[Any, Any], sink: Sink) -> None:
        pickler = base(sink, protocol=5, buffer_callback=sink.take_buffer)
        _set_reducers(pickler, reducers)
        reducers.forget_found()
        pair = memory, items
        pickler.dump(shapes.Checked(pair, reducers.found) if with_shapes else pair)

    return dump


def is_passing(failure: Exception) -> bool:
    """Tells whether a failure says nothing about the value, so that another try may succeed."""
    if isinstance(failure, OSError):
        return failure.errno in _SHORTAGES
    if type(failure) is RuntimeError:
        return any(words in str(failure) for words in _CHANGES)
    return isinstance(failure, MemoryError)


def name_of(key: object) -> str:
    """Names a key for people."""
    return _cut(key if isinstance(key, str) else reprlib.repr(key), _MAX_KEY)


def reason_of(failure: BaseException) -> str:
    """Says why a value can't be pickled."""
    text = _cut(f"{type(failure).__name__}: {failure}".removesuffix(": "), _MAX_REASON)
    if _cloudpickler() is None and ("<lambda>" in text or "<locals>" in text):
        return f"{text}; install cloudpickle to keep lambdas, local functions and local classes"
    return text


def _cut(text: str, size: int) -> str:
    return text[:size].encode(errors="backslashreplace")[:size].decode(errors="ignore")
