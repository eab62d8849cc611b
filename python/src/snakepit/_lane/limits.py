"""The limits that the two sides of a lane state in their hellos."""

from __future__ import annotations

import platform
import sys
from typing import Final

import msgspec

from snakepit._version import __version__
from snakepit.v1 import lane_pb2

LANE_VERSION: Final = 1
TABLES: Final = "tables"
"""The feature of a host whose tools read data frames as tables."""


class LaneError(Exception):
    """The peer has broken a rule of proto/LANE.md; the lane ends."""


class Limits(msgspec.Struct, frozen=True):
    """What one side of a lane accepts. Sizes are in bytes."""

    max_frame: int = 256 << 10
    max_payload: int = 256 << 20
    call_window: int = 1 << 20
    lane_window: int = 4 << 20
    max_calls: int = 1024
    tables: bool = True
    """Its tools read data frames as tables, not as maps."""

    def hello(self, token: bytes = b"") -> lane_pb2.Hello:
        """Makes the hello that states these limits."""
        return lane_pb2.Hello(
            version_min=LANE_VERSION,
            version_max=LANE_VERSION,
            max_frame=self.max_frame,
            max_payload=self.max_payload,
            call_window=self.call_window,
            lane_window=self.lane_window,
            max_calls=self.max_calls,
            features=[TABLES],
            token=token,
            agent=f"snakepit-sdk/{__version__} python/{platform.python_version()}",
        )


def limits_of(hello: lane_pb2.Hello) -> Limits:
    """Reads a peer's limits. All but max_payload are lowered to our defaults.

    Raises:
        LaneError: one is missing, or the peer speaks no version of ours.
    """
    version = min(LANE_VERSION, hello.version_max)
    if version < LANE_VERSION or version < hello.version_min:
        theirs = f"{hello.version_min} to {hello.version_max}"
        msg = f"version_mismatch: the host speaks lane {theirs}, this SDK {LANE_VERSION}"
        raise LaneError(msg)
    most = Limits()
    given = (hello.max_frame, hello.call_window, hello.lane_window, hello.max_calls)
    if not all(given) or not hello.max_payload:
        msg = (
            "the other side's handshake lacks a limit: it must send max_frame, max_payload, "
            "call_window, lane_window and max_calls, each above 0"
        )
        raise LaneError(msg)
    return Limits(
        max_frame=min(hello.max_frame, most.max_frame),
        max_payload=hello.max_payload,
        call_window=min(hello.call_window, most.call_window),
        lane_window=min(hello.lane_window, most.lane_window),
        max_calls=min(hello.max_calls, most.max_calls),
        tables=TABLES in hello.features,
    )


def report_lane_error(e: Exception) -> None:
    """Writes to standard error why a lane has ended."""
    sys.stderr.write(f"snakepit: the lane has ended: {e}\n")
