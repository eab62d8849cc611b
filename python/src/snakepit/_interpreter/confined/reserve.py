"""Keeps a few processes and descriptors from the cells, so that the kernel's own work has them.

The reserve is the gap between a soft limit and its hard limit. A cell can take it only on purpose.
"""

from __future__ import annotations

import contextlib
import resource
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

# The processes are the next standby, and the writer of a checkpoint with its packer.
_SIZES: Final = {resource.RLIMIT_NPROC: 3, resource.RLIMIT_NOFILE: 8}


def set_aside() -> None:
    """Lowers the soft limits of this process and of its later children."""
    for kind, size in _SIZES.items():
        soft, hard = resource.getrlimit(kind)
        if hard != resource.RLIM_INFINITY and hard > size:
            resource.setrlimit(kind, (min(soft, hard - size), hard))


@contextlib.contextmanager
def in_use() -> Iterator[None]:
    """Lifts the soft limits for a while."""
    before = {kind: resource.getrlimit(kind) for kind in _SIZES}
    for kind, (_, hard) in before.items():
        _try_to_set(kind, (hard, hard))
    try:
        yield
    finally:
        for kind, limits in before.items():
            _try_to_set(kind, limits)


def _try_to_set(kind: int, limits: tuple[int, int]) -> None:
    with contextlib.suppress(ValueError, OSError):  # macOS allows less than its hard limits
        resource.setrlimit(kind, limits)
