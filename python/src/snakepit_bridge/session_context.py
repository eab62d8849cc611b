"""A call's session, and the tools of the host."""

from snakepit._tools.elixir.sessioncontext import SessionContext
from snakepit_bridge._missing import getattr_of

__all__ = ["SessionContext"]

__getattr__ = getattr_of(__name__)
