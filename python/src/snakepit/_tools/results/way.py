"""How the result that is being sent is serialized. pydantic's serializers pass no argument on."""

from __future__ import annotations

import contextvars
from typing import TYPE_CHECKING, Any, Final

import msgspec

if TYPE_CHECKING:
    from collections.abc import Callable

refuses_doubt: Final = contextvars.ContextVar("refuses_doubt", default=False)
"""check_results is on."""

tool_code: Final = contextvars.ContextVar[Any]("tool_code", default=None)
"""The ToolCode from which edition 1 infers. It's here since a test may import the guesses anew."""


class Way(msgspec.Struct, frozen=True):
    """How one result is serialized."""

    dump_as: Callable[[Any, Any], Any]
    """Serializes its second argument by the hint in its first."""
    aliases: bool
    """The knob result_aliases."""


def differ(one: Any, other: Any) -> bool:
    """Reports whether two values are known to be different."""
    try:
        return one is not other and bool(one != other) and repr(one) != repr(other)  # as of NaN
    except (ValueError, TypeError):  # arrays
        return False
