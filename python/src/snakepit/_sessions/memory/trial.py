"""A short trial of whether a value can be pickled and loaded again, made when it's assigned."""

from __future__ import annotations

import contextlib
import enum
import pickle
from types import AsyncGeneratorType, CoroutineType, FunctionType, GeneratorType
from typing import TYPE_CHECKING, Any, Final, NoReturn

from snakepit._sessions.memory import native, ofworker, picklers
from snakepit._sessions.memory.layout import MIN_PART, is_payload
from snakepit._sessions.memory.pieces import PieceReader
from snakepit._sessions.memory.unpickler import Unpickler
from snakepit._sessions.pickling import failures
from snakepit._sessions.pickling.deferred import Call
from snakepit._sessions.pickling.pickler import Rule

if TYPE_CHECKING:
    from collections.abc import Iterator

_RUNNING: Final = (GeneratorType, CoroutineType, AsyncGeneratorType)
# Most objects of these modules stand for something of the process, such as a lock or a file.
_OF_PROCESS: Final = frozenset(
    {"_asyncio", "_io", "_queue", "_socket", "_thread", "mmap", "queue", "sqlite3", "subprocess"}
    | {"tempfile", "threading"}
)
# An object of these packages may copy all its data in one step, which a trial couldn't cut short.
_BULKY: Final = frozenset({"PIL", "jax", "jaxlib", "numpy", "pandas", "polars", "pyarrow", "torch"})
# In bytes. A load takes so much of large texts and bytes, which cost only a copy.
_MAX_PAYLOADS: Final = 16 << 20


class _Enough(BaseException):
    """Ends a trial. The adapter's ``except Exception`` lets it pass."""


class _FirstFrame:
    """A Sink that ends the trial at the pickler's first write, which comes after 64 KiB."""

    def write(self, _data: Any, /) -> None:
        raise _Enough

    def take_buffer(self, _buffer: pickle.PickleBuffer, /) -> bool:
        return False


class _Beginning:
    """A Sink that keeps a pickle's first frame of 64 KiB, and the payloads up to there."""

    def __init__(self) -> None:
        self.pieces: list[bytes] = []
        self._size = self._payloads = 0

    def write(self, data: Any, /) -> None:
        if type(data) is pickle.PickleBuffer:
            data = data.raw()
        if self.pieces and is_payload(data, after=self.pieces[-1]):
            self._payloads += len(data)
        elif self._size >= MIN_PART:
            raise _Enough
        else:
            self._size += len(data)
        if self._payloads > _MAX_PAYLOADS:
            # The last piece ends with the payload's opcode, and its size in four or eight bytes.
            is_long = self.pieces[-1].endswith(len(data).to_bytes(8, "little"))
            self.pieces[-1] = self.pieces[-1][: -9 if is_long else -5]
            raise _Enough
        self.pieces.append(bytes(data))

    def take_buffer(self, _buffer: pickle.PickleBuffer, /) -> bool:
        return True


def is_suspect(value: object) -> bool:
    """Tells whether a value has one of the types that are known to fail."""
    kind = type(value)
    return kind in _RUNNING or any(base.__module__ in _OF_PROCESS for base in kind.__mro__)


def run(memory: dict[Any, Any], key: object, value: object) -> None:
    """Pickles the beginning of an item, and loads that again.

    Raises:
        TypeError: either fails.
    """
    with _refusing(key, "pickled"):
        try:
            picklers.dumper(memory, _RULES)({key: value}, _FirstFrame())
        except Exception as e:
            if not failures.is_too_deep(e):
                raise
            picklers.dumper(memory, _RULES, is_deep=True)({key: value}, _FirstFrame())
    with _refusing(key, "unpickled"):
        _load_beginning(memory, {key: value})


@contextlib.contextmanager
def _refusing(key: object, step: str) -> Iterator[None]:
    try:
        yield
    except _Enough:
        return
    except Exception as e:
        if failures.is_passing(e):
            return
        msg = (
            f"session.memory can't keep the key {failures.name_of(key)!r}, because it can't be "
            f"{step} ({failures.reason_of(e)}); store the data that it's made from, or make it "
            'a @resource(scope="session")'
        )
        raise TypeError(msg) from e


def _load_beginning(memory: dict[Any, Any], item: dict[Any, Any]) -> None:
    sink = _Beginning()
    try:
        picklers.dumper(memory, _RULES_OF_LOAD)(item, sink)
    except _Enough:
        pass
    except Exception as e:
        if failures.is_too_deep(e):  # the first step has accepted that depth
            return
        raise
    Unpickler(PieceReader([memoryview(piece) for piece in (*sink.pieces, _CUT)])).load()


def _is_bulky(kind: type) -> bool:
    return str(kind.__module__).partition(".")[0] in _BULKY


def _skip_bulky(_pickler: object, value: object) -> Any:
    return (int, ()) if _is_bulky(type(value)) else None


def _stop_at_uncopied(_pickler: object, value: object) -> Any:
    """Ends the load before an object that it mustn't copy, since no code may get a substitute."""
    kind = type(value)
    is_uncopied = _is_bulky(kind) or ofworker.is_of_adapter(kind) or _may_harm_original(kind)
    return (_stop, ()) if is_uncopied else None


def _may_harm_original(kind: Any) -> bool:
    """A copy's ``__del__`` may free what both share, and a ``__new__`` may give the original."""
    if isinstance(getattr(kind, "__del__", None), FunctionType):
        return True
    is_filled = kind.__reduce__ is object.__reduce__ and native.base_of(kind) is object
    return is_filled and kind.__new__ is not object.__new__ and not issubclass(kind, enum.Enum)


def _stop() -> NoReturn:
    raise _Enough


_RULES: Final = (Rule(object, _skip_bulky), *picklers.RULES)
_RULES_OF_LOAD: Final = (Rule(object, _stop_at_uncopied), *picklers.RULES)
# _Beginning keeps whole opcodes, so this call of _stop can follow them.
_CUT: Final = pickle.dumps(Call(_stop), protocol=5)
