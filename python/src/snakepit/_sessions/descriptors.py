"""Lists the descriptors of this process, also in a sandbox."""

from __future__ import annotations

import contextlib
import os
import resource
import select
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

# Where descriptors can't be listed, those below this number are tried at most.
_MAX_TRIED: Final = 1 << 16


def opened(standard: Iterable[int] = ()) -> Iterator[tuple[int, os.stat_result]]:
    """Gives each open descriptor with the status of its file.

    Args:
        standard: those of the descriptors 0 to 2 that count too.
    """
    for fd in (*standard, *_numbers()):
        try:
            status = os.fstat(fd)
        except OSError:  # that of the listing, or a thread has closed it
            continue
        yield fd, status


def events_of(fds: Iterable[int]) -> dict[int, int]:
    """Tells which descriptors are closed, or have lost their other end."""
    poll = select.poll()
    for fd in fds:
        poll.register(fd, 0)
    return dict(poll.poll(0))


def _numbers() -> list[int]:
    """Gives the open descriptors but for the standard streams."""
    with contextlib.suppress(OSError):  # Landlock hides it from a kernel
        return [fd for fd in map(int, os.listdir("/dev/fd")) if fd > 2]  # noqa: PTH208  it's quicker
    tried = range(3, min(resource.getrlimit(resource.RLIMIT_NOFILE)[0], _MAX_TRIED))
    events = events_of(tried)
    return [fd for fd in tried if events.get(fd) != select.POLLNVAL]
