"""The error of a call to a host tool whose lane has ended."""

from __future__ import annotations

from snakepit import errors


class HostLostError(errors.UnavailableError, errors.CallCancelledError):
    """A tool can catch it as either base class. On the wire it's ``host_unreachable``.

    A kept call that doesn't catch it ends with it, and that call's caller hasn't cancelled.
    """
