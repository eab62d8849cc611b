"""Takes a name that some code mentions for a name that it uses in its own way."""

from __future__ import annotations

import inspect
from types import FunctionType
from typing import TYPE_CHECKING, Any

from snakepit import errors

if TYPE_CHECKING:
    from collections.abc import Callable, Collection


def has_own(kind: type[errors.Error], name: str) -> bool:
    """Tells whether an error may keep its own data under a name, as earlier releases allowed."""
    for members in (vars(base) for base in kind.__mro__ if base.__module__ != errors.__name__):
        codes = [member.__code__ for member in members.values() if isinstance(member, FunctionType)]
        if name in members or any(name in code.co_names for code in codes):
            return True
    return False


def reads_keywords(function: Callable[..., Any], names: Collection[str]) -> bool:
    """Recognizes a wrapper like ``(*args, **kwargs)`` that reads ``kwargs["tool_name"]``."""

    def reads(layer: Callable[..., Any]) -> bool:
        code = getattr(layer, "__code__", None)
        both = inspect.CO_VARARGS | inspect.CO_VARKEYWORDS
        if code is None or code.co_flags & both != both:
            return False
        return any(name in code.co_consts for name in names)

    return reads(inspect.unwrap(function, stop=reads))
