"""Where adapters import StreamChunk from."""

from snakepit_bridge._missing import getattr_of

__getattr__ = getattr_of(__name__)
