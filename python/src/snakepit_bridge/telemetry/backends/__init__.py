"""Objects that ``telemetry.set_backend`` takes."""

from snakepit_bridge.telemetry.backends.base import TelemetryBackend

__all__ = ["TelemetryBackend"]
