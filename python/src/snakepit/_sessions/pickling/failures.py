"""Judges and explains the failures of pickling and unpickling."""

from __future__ import annotations

import errno
import reprlib
from typing import Final

from snakepit._values import devices

_SHORTAGES: Final = (errno.ENOMEM, errno.EMFILE, errno.ENFILE, errno.ENOSPC, errno.EAGAIN)
# How the containers of the standard library say that another thread has changed them.
_CHANGES: Final = ("changed size during", "changed during iteration", "mutated during iteration")
# In bytes. With these, 32 keys and their reasons fit the store's 64 KiB.
_MAX_KEY: Final = 256
_MAX_REASON: Final = 1024


def is_passing(failure: Exception) -> bool:
    """Tells whether a failure says nothing about the value, so that another try may succeed."""
    if devices.is_broken_device(failure):  # the last checkpoint still has the value
        return True
    if isinstance(failure, OSError):
        return failure.errno in _SHORTAGES
    if type(failure) is RuntimeError:
        return any(words in str(failure) for words in _CHANGES)
    return isinstance(failure, MemoryError)


def is_too_deep(failure: Exception) -> bool:
    """Tells whether a pickler has run out of recursions. cloudpickle wraps that error."""
    return isinstance(failure, RecursionError) or isinstance(failure.__cause__, RecursionError)


def name_of(key: object) -> str:
    """Names a key for people."""
    return _cut(key if isinstance(key, str) else reprlib.repr(key), _MAX_KEY)


def reason_of(failure: BaseException) -> str:
    """Says why a value can't be pickled or unpickled."""
    return _cut(f"{type(failure).__name__}: {failure}".removesuffix(": "), _MAX_REASON)


def _cut(text: str, size: int) -> str:
    return text[:size].encode(errors="backslashreplace")[:size].decode(errors="ignore")
