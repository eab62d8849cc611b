"""The backend that the Elixir project's servers install."""

from typing import Any

from typing_extensions import override

from snakepit_bridge.telemetry.backends.base import TelemetryBackend
from snakepit_bridge.telemetry.stream import TelemetryStream


class GrpcBackend(TelemetryBackend):
    """Passes events to a TelemetryStream, which sends them to the host."""

    def __init__(self, stream: TelemetryStream) -> None:
        self.stream = stream

    @override
    def emit(
        self,
        event_name: str,
        measurements: dict[str, Any],
        metadata: dict[str, Any] | None = None,
        correlation_id: str | None = None,
    ) -> None:
        self.stream.emit(event_name, measurements, metadata, correlation_id)

    @override
    def close(self) -> None:
        self.stream.close()
