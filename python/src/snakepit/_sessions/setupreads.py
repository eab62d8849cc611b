"""Serves forkservers of an earlier release that still run after the SDK was updated on disk.

Each worker that they fork for a session imports this module. Today's workers don't.
"""

from __future__ import annotations

import pkgutil
from typing import Any, Final

of_worker: Final[Any] = pkgutil.resolve_name("snakepit._tools.inferred.setupreads:SetupReads")()
