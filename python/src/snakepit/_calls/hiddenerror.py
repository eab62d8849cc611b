"""The error of a failed host tool, when the host writes the failure's text only to its own log."""

from __future__ import annotations

from snakepit import errors
from snakepit._calls import origins


class HiddenError(errors.InternalError, errors.ToolFailedError):
    """A tool can catch it as either base class. On the wire it's an InternalError."""


HiddenError.__name__ = errors.InternalError.__name__  # what tools print and compare


def is_hidden(error: errors.Error) -> bool:
    """Tells whether an error from the wire stands for a HiddenError."""
    return type(error) is errors.InternalError and origins.is_from(error, origins.HOST_TOOL)


def hidden(error: errors.Error) -> HiddenError:
    """Converts an InternalError, and adds the exception that handlers of ToolFailedError expect."""
    made = HiddenError(error.message)
    vars(made).update(vars(error))
    made.exception = errors.RemoteException("error", message=error.message)
    return made
