"""Where adapters import TemplateAdapter and StreamChunk from."""

from snakepit_bridge._missing import getattr_of
from snakepit_bridge.adapters.template import TemplateAdapter

__all__ = ["TemplateAdapter"]

__getattr__ = getattr_of(__name__)
