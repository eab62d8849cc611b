"""Tells what of a class is written in C."""

from __future__ import annotations

from types import BuiltinFunctionType
from typing import Any, Final

_IS_HEAP_TYPE: Final = 1 << 9


def is_static(kind: type) -> bool:
    """Tells a class that is compiled into Python or an extension, and isn't made at run time."""
    return not kind.__flags__ & _IS_HEAP_TYPE


def base_of(kind: Any) -> Any:
    """Finds the nearest base whose ``__new__`` isn't written in Python."""
    while not isinstance(vars(kind).get("__new__"), BuiltinFunctionType):
        kind = kind.__base__
    return kind
