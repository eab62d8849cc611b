"""Instances of the author's plain classes, which declare no fields."""

from __future__ import annotations

import abc
import dataclasses
import functools
import sys
from typing import Any, Final, Generic, Protocol

from snakepit._sessions import ownmodules

_MAX_CLASSES: Final = 1024  # an adapter may make a class in each call
_WITHOUT_STATE: Final[tuple[object, ...]] = (object, abc.ABC, Generic, Protocol)


@functools.lru_cache(maxsize=_MAX_CLASSES)
def is_plain_class(kind: type) -> bool:
    """Reports whether a class and its bases are the author's, and its attributes are all it is.

    A class with ``__new__`` may be a singleton, and ``__del__`` would run for each copy.
    """
    if (kind.__module__, kind.__name__) == ("argparse", "Namespace"):
        return True
    bases = [base for base in kind.__mro__ if base not in _WITHOUT_STATE]
    has_life = any(name in vars(base) for base in bases for name in ("__new__", "__del__"))
    return bool(bases) and not has_life and all(_is_own(base.__module__) for base in bases)


def attributes_of(value: object) -> dict[str, Any]:
    """Gives what an object has in its ``__dict__`` and in its slots."""
    state: Any = object.__getstate__(value)
    in_dict, in_slots = state if type(state) is tuple else (state, {})
    return {**(in_dict or {}), **in_slots}


def is_global(value: object) -> bool:
    """Reports whether an object is a global of the author's, or an attribute of such a global."""
    kind: Any = type(value)
    return id(value) in _globals_of(kind)


@functools.lru_cache(maxsize=_MAX_CLASSES)
def _globals_of(kind: type) -> dict[int, object]:
    modules = [module for name, module in sys.modules.copy().items() if _is_own(name)]
    values = [v for m in modules for v in object.__getattribute__(m, "__dict__").copy().values()]
    classes = [value for value in values if issubclass(type(value), type)]
    values += [
        part for value in values if _is_holder(value) for part in attributes_of(value).values()
    ]
    values += [value for owner in (kind, *classes) for value in vars(owner).values()]
    return {id(value): value for value in values if type(value) is kind}


def _is_holder(value: object) -> bool:
    """Reports false for a dataclass, whose fields are copied with it."""
    kind: Any = type(value)
    return is_plain_class(kind) and not dataclasses.is_dataclass(kind)


def _is_own(module: str) -> bool:
    return module == "__main__" or ownmodules.is_own(module, sys.modules.get(module))
