"""Runs adapters that were written for the Elixir project. docs/migrating.md has the differences."""

from snakepit import __version__
from snakepit_bridge._missing import getattr_of
from snakepit_bridge.base_adapter import BaseAdapter, tool
from snakepit_bridge.base_adapter_threaded import ThreadSafeAdapter, thread_safe_method
from snakepit_bridge.heartbeat import HeartbeatClient, HeartbeatConfig
from snakepit_bridge.logging_config import configure_logging, get_logger
from snakepit_bridge.session_context import SessionContext

__all__ = [
    "BaseAdapter",
    "HeartbeatClient",
    "HeartbeatConfig",
    "SessionContext",
    "ThreadSafeAdapter",
    "__version__",
    "configure_logging",
    "get_logger",
    "thread_safe_method",
    "tool",
]

__getattr__ = getattr_of(__name__)
