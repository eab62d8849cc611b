"""The base class of backends."""

from abc import ABC, abstractmethod
from typing import Any


class TelemetryBackend(ABC):
    """Takes the events of ``telemetry.emit``."""

    @abstractmethod
    def emit(
        self,
        event_name: str,
        measurements: dict[str, Any],
        metadata: dict[str, Any] | None = None,
        correlation_id: str | None = None,
    ) -> None:
        """Takes one event, on the thread that reports it."""

    def close(self) -> None:  # noqa: B027  few backends hold anything
        """Releases what the backend holds."""
