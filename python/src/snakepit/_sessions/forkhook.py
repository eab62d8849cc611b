"""Lets a child that writes a checkpoint skip the adapter's hooks for forks.

A child runs those hooks in the order of their registration. This one is registered before an
adapter is imported, and in such a child it never returns.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable

jobs: Final[list[Callable[[], object]]] = []
"""Empty, except in such a child."""


def _run_jobs() -> None:
    for job in jobs:
        job()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_run_jobs)
