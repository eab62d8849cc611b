"""The choice of the backend that takes the events."""

from snakepit_bridge.telemetry import get_backend, is_enabled, set_backend

__all__ = ["get_backend", "is_enabled", "set_backend"]
