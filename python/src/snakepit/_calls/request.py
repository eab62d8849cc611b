"""A call's request."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import msgspec

from snakepit import errors
from snakepit._api import hostmetadata, mcpclient
from snakepit._values.codec import MSGPACK, Codec

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

MAX_ID: Final = 256
MAX_METADATA: Final = 16
MAX_METADATA_BYTES: Final = 4 << 10


class Request(msgspec.Struct):
    """What a caller asks for."""

    tool: str
    payload: bytes | memoryview
    id: str = ""
    session: str = ""
    epoch: int = 0
    """The epoch under which the host owns the session; 0: none."""
    away: bool = False
    """This worker isn't the session's home."""
    deadline: float | None = None
    """On the monotonic clock; None: never."""
    stream: bool = False
    """The caller takes chunks; else they're gathered into a list."""
    input: bool = False
    """The caller sends chunks."""
    metadata: Mapping[str, str] = msgspec.field(default_factory=dict[str, str])
    codec: Codec = MSGPACK
    declared: bool = False
    """The result is to be what the tool's output schema says."""
    claim: Callable[[], bool] | None = None
    """Returns False if the host has revoked the call, which is about to begin.

    It's None for a call that the host can't revoke.
    """
    keep: int = 0
    """Why the call outlives its lane, as a lane_pb2.Keep; 0: it doesn't."""
    digest: int = 0
    run: int = 0
    """With digest, what the next host needs to know a kept call from others with its id."""
    resume: bool = False
    """The caller asks for the kept call with this id, not for a new run."""
    identity: str = ""
    """Who has made the call, as caller_of reads it."""
    group: tuple[str, bytes] | None = None
    """Calls of one group may share a batch; None for a tool without batches."""
    arrived: float = 0.0
    """When the dispatcher has set the group, on the monotonic clock."""

    @property
    def pictures(self) -> str | None:
        """How the caller takes images, as mcpclient.pictures_for says."""
        return mcpclient.pictures_for(self.metadata)

    @property
    def gathers(self) -> bool:
        """Whether a generator's result is the list of its chunks, also if those are sent."""
        return not self.stream or hostmetadata.GATHER in self.metadata

    def check(self) -> None:
        """Checks the sizes of id, session and metadata.

        Raises:
            InvalidArgumentsError: one is too large.
        """
        for what, given in (("id", self.id), ("session", self.session)):
            size = len(given.encode())
            if size > MAX_ID:
                text = f"a {what} of {size} bytes, where at most {MAX_ID} are allowed"
                raise errors.InvalidArgumentsError(text)
        size = sum(len(k.encode()) + len(v.encode()) for k, v in self.metadata.items())
        if len(self.metadata) > MAX_METADATA or size > MAX_METADATA_BYTES:
            text = (
                f"metadata of {len(self.metadata)} entries and {size} bytes, where at most "
                f"{MAX_METADATA} and {MAX_METADATA_BYTES} are allowed"
            )
            raise errors.InvalidArgumentsError(text)
