"""A short trial of whether a value can be pickled, made when it's assigned."""

from __future__ import annotations

from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory import picklers
from snakepit._sessions.pickling import failures
from snakepit._sessions.pickling.pickler import Rule

if TYPE_CHECKING:
    import pickle

_RUNNING: Final = (GeneratorType, CoroutineType, AsyncGeneratorType)
# Most objects of these modules stand for something of the process, such as a lock or a file.
_OF_PROCESS: Final = frozenset(
    {"_asyncio", "_io", "_queue", "_socket", "_thread", "mmap", "queue", "sqlite3", "subprocess"}
    | {"tempfile", "threading"}
)
# An object of these packages may copy all its data in one step, which a trial couldn't cut short.
_BULKY: Final = frozenset({"PIL", "jax", "jaxlib", "numpy", "pandas", "polars", "pyarrow", "torch"})


class _Enough(BaseException):
    """Ends a trial. The adapter's ``except Exception`` lets it pass."""


class _FirstFrame:
    """A Sink that ends the trial at the pickler's first write, which comes after 64 KiB."""

    def write(self, _data: Any, /) -> None:
        raise _Enough

    def take_buffer(self, _buffer: pickle.PickleBuffer, /) -> bool:
        return False


def is_suspect(value: object) -> bool:
    """Tells whether a value has one of the types that are known to fail."""
    kind = type(value)
    return kind in _RUNNING or any(base.__module__ in _OF_PROCESS for base in kind.__mro__)


def run(memory: dict[Any, Any], key: object, value: object) -> None:
    """Pickles the beginning of an item.

    Raises:
        TypeError: the item can't be pickled.
    """
    try:
        picklers.dumper(memory, _RULES)({key: value}, _FirstFrame())
    except _Enough:
        return
    except Exception as e:
        if failures.is_passing(e):
            return
        msg = (
            f"session.memory can't keep the key {failures.name_of(key)!r}, because it can't be "
            f"pickled ({failures.reason_of(e)}); store the data that it's made from, or make it "
            'a @resource(scope="session")'
        )
        raise TypeError(msg) from e


def _skip_bulky(_pickler: object, value: object) -> Any:
    return (int, ()) if str(type(value).__module__).partition(".")[0] in _BULKY else None


_RULES: Final = (Rule(object, _skip_bulky), *picklers.RULES)
