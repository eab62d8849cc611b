"""Detects the end of the host."""

from __future__ import annotations

import os
import select
from typing import TYPE_CHECKING

from snakepit.plugin._descriptors import own_sockets

if TYPE_CHECKING:
    import socket

    from snakepit.plugin._listen import Address

# The interval between checks, in seconds: while the host is connected, and while it may be gone.
_SLOW_POLL, _FAST_POLL = 5.0, 0.1

# How long a connection may be missing while the parent lives, in seconds. The parent may be a
# launcher, like a shell, that outlives the host, or a host that connects again.
_LAUNCHER_GRACE = 5.0


class HostWatch:
    """Watches the parent process and the host's connections.

    The host counts as gone when its connection has been missing for ``grace`` seconds and the
    parent process is dead. While the parent lives, it takes at least five seconds. The kernel is
    asked for the connections, not the event loop, which may be busy.

    The parent of a guarded process outlives the host and keeps the process for the next one. There
    only the parent's death counts.
    """

    def __init__(self, grace: float, *, guarded: bool = False) -> None:
        """Remembers the parent.

        Args:
            grace: how long to wait for another host, in seconds.
            guarded: the parent decides how long to wait for another host.
        """
        self.guarded = guarded
        """Whether the parent decides how long to wait for another host."""
        self._grace = grace
        self._parent = os.getppid()
        self._pidfd = _open_pidfd(self._parent)
        self._seen = False
        self._lost_at: float | None = None
        self._address: Address | None = None
        self.streams = 0
        """How many broker streams are open; used without /proc."""

    @property
    def pidfd(self) -> int | None:
        """A descriptor that becomes readable when the parent dies; None where there is none."""
        return self._pidfd

    def listen_on(self, address: Address) -> None:
        """Sets the address that the host connects to."""
        self._address = address

    def gone(self, now: float) -> bool:
        """Tells whether the host is gone; now is the monotonic clock's time."""
        if self.guarded:
            return not self._parent_lives()
        if self._connected():
            self._seen = True
            self._lost_at = None
            return False
        parent_lives = self._parent_lives()
        if parent_lives and not self._seen:  # it hasn't connected yet
            return False
        if self._lost_at is None:
            self._lost_at = now
        grace = max(self._grace, _LAUNCHER_GRACE) if parent_lives else self._grace
        return now - self._lost_at >= grace

    def parent_has_ended(self) -> bool:
        """Tells whether the parent process is gone."""
        return not self._parent_lives()

    def pause(self) -> float:
        """Gives the seconds until the next check."""
        if self._lost_at is not None or not self._parent_lives():
            return _FAST_POLL
        # Without a pidfd, only these checks notice the parent's death.
        return _SLOW_POLL if self._pidfd is not None else _FAST_POLL * 2

    def _parent_lives(self) -> bool:
        return os.getppid() == self._parent

    def _connected(self) -> bool:
        if self._address is None:
            return False
        peers = _peers(self._address)
        return self.streams > 0 if peers is None else peers > 0


def _open_pidfd(parent: int) -> int | None:
    try:
        fd = os.pidfd_open(parent)
    except (AttributeError, OSError):  # not Linux, or not allowed
        return None
    if os.getppid() != parent:  # it died, and the number may be another's
        os.close(fd)
        return None
    return fd


def _peers(address: Address) -> int | None:
    """Counts the live connections to a listening address; None without /proc."""
    ours = own_sockets({address.address})
    return None if ours is None else sum(_is_connected(sock) for _, sock in ours)


def _is_connected(sock: socket.socket) -> bool:
    try:
        sock.getpeername()
    except OSError:  # the listener, or cut off
        return False
    poller = select.poll()
    poller.register(sock, select.POLLRDHUP)
    return not poller.poll(0)
