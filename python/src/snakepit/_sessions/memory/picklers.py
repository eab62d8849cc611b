"""Makes the picklers of a memory, and explains their failures."""

from __future__ import annotations

import contextlib
import copyreg
import errno
import functools
import inspect
import io
import operator
import pickle
import re
import reprlib
import sys
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final, Protocol

from snakepit._sessions.memory import exceptions

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import ModuleType

_SHORTAGES: Final = (errno.ENOMEM, errno.EMFILE, errno.ENFILE, errno.ENOSPC, errno.EAGAIN)
# How the containers of the standard library say that another thread has changed them.
_CHANGES: Final = ("changed size during", "changed during iteration", "mutated during iteration")
# In bytes. With these, 32 keys and their reasons fit the store's 64 KiB.
_MAX_KEY: Final = 256
_MAX_REASON: Final = 1024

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

    def __missing__(self, kind: type) -> Any:
        if issubclass(kind, type):  # the pickler names classes itself
            raise KeyError(kind)
        if exceptions.needs_reducer(kind):
            self[kind] = exceptions.reduce
        elif issubclass(kind, getattr(sys.modules.get("pandas.core.generic"), "NDFrame", ())):
            self[kind] = _reduce_frame
        else:
            self[kind] = _REDUCE
        return self[kind]


@functools.cache
def pickler_class() -> Any:
    """Gives cloudpickle's Pickler if that is installed, else the standard one."""
    try:
        found = import_module("cloudpickle").CloudPickler
    except ImportError:
        return pickle.Pickler
    if not issubclass(found, pickle.Pickler):  # before version 1.3
        return pickle.Pickler
    inherited = found.reducer_override

    def reducer_override(self: object, value: object) -> Any:
        name = _other_name_of(value) if isinstance(value, type) else None
        return inherited(self, value) if name is None else name

    return type("MemoryPickler", (found,), {"reducer_override": reducer_override})


def _other_name_of(kind: type) -> str | None:
    """Finds a class that its module has only under another name than the class's own.

    ``Role = Enum("UserRole", …)`` makes such a class. cloudpickle would store a copy of it, whose
    objects differ from those of the module's class.
    """
    module = sys.modules.get(kind.__module__)
    if module is None or kind.__module__ == "builtins":
        return None
    with contextlib.suppress(AttributeError):
        if operator.attrgetter(kind.__qualname__)(module) is kind:
            return None
    names = (name for name, value in vars(module).copy().items() if value is kind)
    return next((name for name in names if _is_bound_at_import(module, name)), None)


@functools.cache
def _is_bound_at_import(module: ModuleType, name: str) -> bool:
    """Tells a name that means the same in each worker from a variable that calls may set."""
    try:
        source = inspect.getsource(module)
    except (OSError, TypeError):
        return False
    word = re.escape(name)
    is_assigned = re.search(rf"^{word}\s*[:=]", source, re.MULTILINE)
    return bool(is_assigned) and not re.search(rf"\bglobal\b.*\b{word}\b", source)


def dumper(memory: dict[Any, Any], base: Any) -> Callable[[dict[Any, Any], Sink], None]:
    """Makes a function that pickles some items of a memory with a class of picklers."""
    reducers = _Reducers(copyreg.dispatch_table)
    if pickler_class() is not pickle.Pickler:
        reducers.update(pickler_class().dispatch_table)
    reducers.pop(io.TextIOWrapper, None)  # cloudpickle would turn an open file into a StringIO

    def reduce_memory(found: dict[Any, Any]) -> Any:
        return (type(memory), ()) if found is memory else found.__reduce_ex__(5)

    reducers[type(memory)] = reduce_memory

    def dump(items: dict[Any, Any], sink: Sink) -> None:
        pickler = base(sink, protocol=5, buffer_callback=sink.take_buffer)
        _set_reducers(pickler, reducers)
        pickler.dump((memory, items))

    return dump


def _reduce_frame(frame: Any) -> Any:
    """Pickles a frame or a series so that it shares no array with another.

    pandas lets frames share an array until one of them is written to. A pickle would keep the array
    shared, but not the record of that, so a write to one frame would change the other. A slice has
    new objects for the same bytes.
    """
    reduced = frame.__reduce_ex__(5)
    match reduced:
        case (make, arguments, {"_mgr": arrays} as state, *rest):
            whole = arrays.get_slice(slice(0, None), axis=arrays.ndim - 1)
            return make, arguments, {**state, "_mgr": whole}, *rest
        case _:  # a subclass pickles itself in its own way
            return reduced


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
    text = _cut(f"{type(failure).__name__}: {failure}", _MAX_REASON)
    if pickler_class() is pickle.Pickler and ("<lambda>" in text or "<locals>" in text):
        return f"{text}; install cloudpickle to keep lambdas, local functions and local classes"
    return text


def _cut(text: str, size: int) -> str:
    return text[:size].encode(errors="backslashreplace")[:size].decode(errors="ignore")
