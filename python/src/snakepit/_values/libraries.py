"""The libraries that an adapter has imported. The SDK imports none of them itself."""

from __future__ import annotations

import sys
from typing import Any


def imported(name: str) -> Any:
    """Gives a module, or None unless its import is complete.

    While another call's thread imports a module, sys.modules has it without most of its names.
    """
    module = sys.modules.get(name)
    if module is None or getattr(getattr(module, "__spec__", None), "_initializing", False):
        return None
    return module


def is_secret(value: object) -> bool:
    """Recognizes pydantic's SecretStr, SecretBytes and Secret."""
    kind = type(value)
    if not hasattr(kind, "get_secret_value"):
        return False
    return any(
        base.__module__.partition(".")[0] == "pydantic" and "get_secret_value" in vars(base)
        for base in kind.__mro__
    )
