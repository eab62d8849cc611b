"""What a host shares with its worker by the descriptors that come with its hello."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Final

import msgspec

from snakepit._lane.arena import Arenas
from snakepit._lane.claims import Claims
from snakepit._lane.marks import Marks
from snakepit._lane.spool import SpoolClaims

if TYPE_CHECKING:
    from collections.abc import Sequence

    from snakepit.v1 import lane_pb2

MAX_DESCRIPTORS: Final = 3
_ARENA: Final = "arena"
_CLAIMS: Final = "claims"
_MARKS: Final = "marks"


class Sharing(msgspec.Struct, frozen=True):
    """The features of a lane that need descriptors. A feature that the lane lacks is None."""

    arenas: Arenas | None = None
    claims: Claims | Marks | SpoolClaims | None = None

    def features(self) -> list[str]:
        """Names the features that the lane has, for the worker's hello."""
        claims = _MARKS if isinstance(self.claims, Marks) else _CLAIMS
        return [name for name, has in ((_ARENA, self.arenas), (claims, self.claims)) if has]

    def with_spool(self, memory: memoryview) -> Sharing:
        """Gives the same features, with the spool's cells in the place of the claims' pipe."""
        if not isinstance(self.claims, Claims):
            return self
        return Sharing(self.arenas, SpoolClaims(memory))


NOTHING: Final = Sharing()


def sharing_of(hello: lane_pb2.Hello, fds: Sequence[int], slots: int) -> Sharing:
    """Takes what the host offers and this worker can use. The descriptors stay the caller's."""
    has_arena, has_claims = _ARENA in hello.features, _CLAIMS in hello.features
    expected = (2 if has_arena else 0) + (1 if has_claims else 0)
    if len(fds) != expected:  # the kernel drops descriptors above the process's limit
        return NOTHING
    arenas = None
    claims: Claims | Marks | None = None
    with contextlib.suppress(OSError, ValueError):  # the socket does everything, more slowly
        if has_claims and _MARKS in hello.features:
            claims = Marks(fds[-1])
        elif has_claims and slots == 1:  # several slots begin their calls in no order
            claims = Claims(fds[-1])
        if has_arena:
            arenas = Arenas(fds[0], fds[1], hello.loan_threshold)
    return Sharing(arenas, claims)
