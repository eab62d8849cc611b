"""The compact frames of the local carrier, which Python reads and writes without protobuf."""

from __future__ import annotations

import struct
from typing import TYPE_CHECKING, Annotated, ClassVar, Final

import msgspec

from snakepit._calls.request import MAX_ID, MAX_METADATA

if TYPE_CHECKING:
    from snakepit.v1 import lane_pb2

FEATURE: Final = "compact"
DECLARED: Final = "declared"
"""The feature of a worker that reads the fields declared, digest and run of a compact call."""
IDENTITY: Final = "identity"
"""The feature of a worker that reads the field identity too."""
STATE: Final = "state"
"""The feature of a worker that reads the field state too."""
FORM: Final = "form"
"""The feature of a worker that reads the field form too."""
CHUNKS: Final = "chunks"
"""The feature of a host that reads compact chunks."""
MARK: Final = 1 << 31
"""The bit that is set in the length prefix of a compact frame."""

_Count = Annotated[int, msgspec.Meta(ge=0)]
_Id = Annotated[str, msgspec.Meta(max_length=MAX_ID)]


class CompactCall(msgspec.Struct, array_like=True, gc=False):
    """The fields of a Call frame without chunks."""

    tool: str
    payload: bytes
    timeout_us: _Count
    id: _Id
    tables: bool
    revocable: bool
    session: _Id = ""
    epoch: _Count = 0
    away: bool = False
    metadata: Annotated[dict[str, str], msgspec.Meta(max_length=MAX_METADATA)] | None = None
    loan: tuple[_Count, _Count] | None = None
    keep: Annotated[int, msgspec.Meta(ge=0, le=2)] = 0
    declared: bool = False
    digest: _Count = 0
    run: _Count = 0
    identity: str = ""
    state: bytes = b""
    form: _Count = 0
    stream: ClassVar[bool] = False
    input: ClassVar[bool] = False
    resume: ClassVar[bool] = False

    def deadline(self, arrived: float) -> float | None:
        """Gives the deadline on the clock by which the call has arrived."""
        return arrived + self.timeout_us / 1e6 if self.timeout_us else None


decode_calls: Final = msgspec.msgpack.Decoder(
    tuple[Annotated[int, msgspec.Meta(ge=1, le=1 << 62)], _Count, list[CompactCall]]
).decode
"""Gives the number of the first call, the cost of all, and the calls."""

result_head: Final = struct.Struct(">IQ").pack
"""Packs a result's header. Its arguments are RESULT plus the result's size, and the call number."""
RESULT: Final = MARK + 8
CHUNK: Final = 1 << 62
"""Is added to the call number, which makes the result a chunk."""


def lent_result(number: int, offset: int, length: int) -> bytes:
    """Makes the frame of a result that is in the arena."""
    return struct.pack(">IQQQ", RESULT + 16, number + (1 << 63), offset, length)


def serialize(frame: lane_pb2.Frame) -> bytes:
    """Encodes a frame that isn't compact, behind its length."""
    data = frame.SerializeToString()
    return len(data).to_bytes(4) + data
