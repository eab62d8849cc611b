"""Decides whether ``execute_tool`` gets its arguments by keyword or by position.

The Elixir project passes keywords, so its adapters may name the three parameters in any order.
Adapters that were written for this SDK may give the parameters other names.
"""

from __future__ import annotations

import functools
from types import FunctionType, MethodType
from typing import TYPE_CHECKING, Any, Final

from snakepit._api import layers
from snakepit._tools.wrapperuse import use_of_function, uses_of
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Callable

NAMES: Final = ("tool_name", "arguments", "context")


def needs_keywords(execute_tool: Callable[..., Any]) -> bool:
    """Tells whether a call by position would fail, or would differ from a call by keyword."""
    if isinstance(execute_tool, MethodType) and isinstance(execute_tool.__func__, FunctionType):
        return _method_needs_keywords(execute_tool.__func__)
    return _needs_keywords(execute_tool)


@functools.lru_cache(maxsize=64)
def _method_needs_keywords(function: FunctionType) -> bool:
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
    return _reads_keywords(execute_tool)


def _reads_keywords(execute_tool: Callable[..., Any]) -> bool:
    """Recognizes code with ``(*args, **kwargs)`` that looks for the three values in kwargs."""
    chain = layers.layers_of(execute_tool)
    uses = uses_of(chain, bound=0)
    if type(chain[-1]) is FunctionType:
        uses.append(use_of_function(chain[-1], bound=int(type(chain[0]) is MethodType)))
    return any(
        use.looks_up.intersection(NAMES)
        or (use.reads_kwargs and not (use.reads_args or use.places))
        for use in uses
    )
