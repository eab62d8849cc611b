"""The forms in which a worker may answer its host."""

import msgspec

from snakepit._lane.compact import CompactCall
from snakepit._lane.streams import request_of
from snakepit._values.codec import FOR_JSON, MSGPACK, TABLES
from snakepit.v1 import lane_pb2


def test_compact_call_has_its_form_after_the_state():
    # plugin/lane/compact_internal_test.go has the same call.
    golden = bytes.fromhex(
        "dc0012 db0000000174 c600000000 cf0000000000000000 db00000000 c2c2"
        "db00000000 cf0000000000000000 c2 df00000000 c0"
        "00c2 cf0000000000000000 cf0000000000000000 db00000000 c600000000 01"
    )
    assert request_of(msgspec.msgpack.decode(golden, type=CompactCall)).codec is FOR_JSON


def test_form_picks_the_codec_and_an_unknown_form_counts_as_none():
    assert request_of(lane_pb2.Call(form=lane_pb2.FORM_JSON)).codec is FOR_JSON
    assert request_of(lane_pb2.Call(form=99, tables=True)).codec is TABLES
    assert request_of(lane_pb2.Call()).codec is MSGPACK
