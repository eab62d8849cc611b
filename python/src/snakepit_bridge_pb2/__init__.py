"""The Elixir project's protobuf messages, for the methods of ``context.stub``."""

from snakepit._tools.elixir.messages import CLASSES as _CLASSES
from snakepit._tools.elixir.messages import DESCRIPTOR as DESCRIPTOR
from snakepit_bridge._missing import getattr_of as _getattr_of

globals().update(_CLASSES)

__getattr__ = _getattr_of(__name__)
