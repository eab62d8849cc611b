"""Decides whether ``execute_tool`` gets its arguments by keyword or by position.

The Elixir project passes keywords, so its adapters may name the three parameters in any order.
Adapters that were written for this SDK may give the parameters other names.
"""

from __future__ import annotations

import functools
from types import FunctionType, MethodType
from typing import TYPE_CHECKING, Any, Final

from snakepit._api import editions
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Callable

NAMES: Final = ("tool_name", "arguments", "context")


def needs_keywords(execute_tool: Callable[..., Any]) -> bool:
    """Tells whether a call by position would fail, or would differ from a call by keyword."""
    if isinstance(execute_tool, MethodType) and isinstance(execute_tool.__func__, FunctionType):
        return _method_needs_keywords(execute_tool.__func__, editions.current.get())
    return _needs_keywords(execute_tool)


@functools.lru_cache(maxsize=64)
def _method_needs_keywords(function: FunctionType, _edition: int) -> bool:
    return _needs_keywords(MethodType(function, object()))


def _needs_keywords(execute_tool: Callable[..., Any]) -> bool:
    try:
        signature = read_signature(execute_tool)
        signature.bind(**dict.fromkeys(NAMES))
    except (TypeError, ValueError):
        return False
    try:
        by_position = signature.bind(*NAMES).arguments
    except TypeError:
        return True
    if any(by_position.get(name) != name for name in NAMES if name in signature.parameters):
        return True
    if not editions.infers():
        return False  # as any wrapper, it gets required arguments by place
    from snakepit._tools.inferred.mentions import reads_keywords  # noqa: PLC0415  on demand

    return reads_keywords(execute_tool, NAMES)
