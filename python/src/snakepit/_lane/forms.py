"""Which codec answers a call on a lane."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from snakepit._values.codec import FOR_JSON, KEPT, MSGPACK, TABLES

if TYPE_CHECKING:
    from snakepit._lane.compact import CompactCall
    from snakepit._values.codec import Codec
    from snakepit.v1 import lane_pb2

_BY_FORM: Final[dict[int, Codec]] = {1: FOR_JSON, 2: KEPT}
"""The keys are those of lane_pb2.Form."""


def codec_for(asked: lane_pb2.Call | CompactCall) -> Codec:
    """Picks the codec. A form that only a later host knows counts as none."""
    return _BY_FORM.get(asked.form) or (TABLES if asked.tables else MSGPACK)
