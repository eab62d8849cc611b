"""The libraries that an adapter has imported. The SDK imports none of them itself."""

from __future__ import annotations

import functools
import sys
from typing import Any, Final

MAX_CLASSES: Final = 1024
"""Bounds what is remembered for each class, since an adapter may make a class in each call."""


def imported(name: str) -> Any:
    """Gives a module, or None unless its import is complete.

    While another call's thread imports a module, sys.modules has it without most of its names.
    """
    module = sys.modules.get(name)
    if module is None or getattr(getattr(module, "__spec__", None), "_initializing", False):
        return None
    return module


def is_from(kind: type, library: str) -> bool:
    """Reports whether a class, or one of its bases, belongs to a library."""
    return any(str(base.__module__).partition(".")[0] == library for base in kind.__mro__)


def is_secret(value: object) -> bool:
    """Recognizes pydantic's SecretStr, SecretBytes and Secret."""
    return _is_secrets_class(type(value))


@functools.lru_cache(maxsize=MAX_CLASSES)
def is_of_pydantic(kind: Any) -> bool:
    """Recognizes the classes of pydantic's models, dataclasses and secrets."""
    return (
        hasattr(kind, "__pydantic_decorators__") and hasattr(kind, "__pydantic_serializer__")
    ) or _is_secrets_class(kind)


def _is_secrets_class(kind: type) -> bool:
    return hasattr(kind, "get_secret_value") and any(
        base.__module__.partition(".")[0] == "pydantic" and "get_secret_value" in vars(base)
        for base in kind.__mro__
    )
