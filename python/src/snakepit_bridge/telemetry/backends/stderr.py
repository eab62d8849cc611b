"""Events as lines on standard error."""

import contextlib
import json
import sys
import time
from typing import Any

from typing_extensions import override

from snakepit_bridge.telemetry.backends.base import TelemetryBackend


class StderrBackend(TelemetryBackend):
    """Writes each event as ``TELEMETRY:`` and a JSON object. The host logs it like any line."""

    @override
    def emit(
        self,
        event_name: str,
        measurements: dict[str, Any],
        metadata: dict[str, Any] | None = None,
        correlation_id: str | None = None,
    ) -> None:
        event = {
            "event": event_name,
            "measurements": measurements,
            "metadata": metadata or {},
            "timestamp_ns": time.time_ns(),
            "correlation_id": correlation_id or "",
        }
        text = json.dumps(event, default=str, skipkeys=True)
        with contextlib.suppress(OSError):  # the reader may be gone, and the tool must go on
            sys.stderr.write(f"TELEMETRY:{text}\n")
            sys.stderr.flush()
