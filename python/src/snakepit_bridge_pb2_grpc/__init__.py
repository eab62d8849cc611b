"""The type of ``context.stub``, under the name that the Elixir project gives it."""

from snakepit._tools.elixir.stub import BridgeServiceStub
from snakepit_bridge._missing import getattr_of

__all__ = ["BridgeServiceStub"]

__getattr__ = getattr_of(__name__)
