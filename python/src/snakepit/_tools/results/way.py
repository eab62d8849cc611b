"""How the result that is being sent is serialized. pydantic's serializers pass no argument on."""

from __future__ import annotations

import contextvars
from typing import Any, Final

refuses_doubt: Final = contextvars.ContextVar("refuses_doubt", default=False)
"""check_results is on."""


def differ(one: Any, other: Any) -> bool:
    """Reports whether two values are known to be different."""
    try:
        return one is not other and bool(one != other) and repr(one) != repr(other)  # as of NaN
    except (ValueError, TypeError):  # arrays
        return False
