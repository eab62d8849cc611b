"""The way of events to the host."""

from __future__ import annotations

import functools
import json
import random
from typing import TYPE_CHECKING, Any, NoReturn

from snakepit import telemetry

if TYPE_CHECKING:
    from collections.abc import Mapping


class TelemetryStream:
    """Sends events to the host, as the adapter's event ``bridge``."""

    def __init__(self, max_buffer: int = 1024) -> None:  # noqa: ARG002  the worker has one buffer
        self.enabled = True
        self.sampling_rate = 1.0
        """The share of the events that is sent."""

    @functools.cached_property
    def _event(self) -> telemetry.Event:
        return telemetry.event("bridge", fields=("what", "measurements", "metadata", "correlation"))

    def emit(
        self,
        event_name: str,
        measurements: Mapping[str, Any],
        metadata: Mapping[str, Any] | None = None,
        correlation_id: str | None = None,
    ) -> None:
        """Sends an event without waiting for the host."""
        if not self.enabled or (self.sampling_rate < 1 and _dice.random() >= self.sampling_rate):
            return
        self._event.emit(
            what=event_name,
            measurements=_json_of(measurements),
            metadata=_json_of(metadata or {}),
            correlation=correlation_id,
        )

    def close(self) -> None:
        """Drops all later events."""
        self.enabled = False

    @property
    def dropped_count(self) -> NoReturn:
        """Is missing, because the worker counts the drops of all its events together."""
        raise AttributeError(
            "dropped_count isn't here: see the metric snakepit_telemetry_dropped_total"
        )

    def stream(self, control_iter: object, context: object) -> NoReturn:
        """Is missing, because the host reads no gRPC stream of events."""
        raise NotImplementedError("stream isn't here: emit sends each event to the host itself")


# Sampling mustn't advance the generator that the adapter may have seeded.
_dice = random.SystemRandom()


def _json_of(value: object) -> str:
    return json.dumps(value, default=str, skipkeys=True)
