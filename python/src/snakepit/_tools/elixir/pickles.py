"""The one place where the bridge unpickles. A pickle can run any code, so it needs consent."""

from __future__ import annotations

import os
import pickle
from typing import Any

from snakepit import errors


def load(data: bytes, path: str = "") -> Any:
    """Unpickles data. The path names the argument that holds it, for the error.

    Raises:
        InvalidArgumentsError: the operator hasn't set SNAKEPIT_ALLOW_PICKLE.
    """
    if os.environ.get("SNAKEPIT_ALLOW_PICKLE", "").lower() not in ("1", "true", "yes"):
        hint = "if all callers may run any code, set SNAKEPIT_ALLOW_PICKLE=true in the pool's env"
        raise errors.InvalidArgumentsError("pickles are refused", path=path, hint=hint)
    return pickle.loads(data)  # noqa: S301  the operator has allowed it
