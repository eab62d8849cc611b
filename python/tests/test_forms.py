"""The forms in which a worker may answer its host."""

import msgspec
import pytest

from snakepit import Context, tool
from snakepit._lane.compact import CompactCall
from snakepit._lane.streams import request_of
from snakepit._values.codec import (
    FOR_JSON,
    KEPT,
    MSGPACK,
    TABLES,
    both_forms,
    for_every_reader,
    forms_of,
)
from snakepit.testing import Harness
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
    assert request_of(lane_pb2.Call(form=lane_pb2.FORM_BOTH)).codec is KEPT
    assert request_of(lane_pb2.Call(form=99, tables=True)).codec is TABLES
    assert request_of(lane_pb2.Call()).codec is MSGPACK


def test_list_of_chunks_has_two_forms_only_if_a_chunk_has():
    same = for_every_reader(b"\x01")
    assert KEPT.join([same, same]) == for_every_reader(b"\x92\x01\x01")
    # internal/forms/both_test.go has the same bytes.
    assert KEPT.join([both_forms(b"\x01", b"\x02")]) == bytes.fromhex("c9 00000005 18 92 9101 9102")
    joined = KEPT.join([same, both_forms(b"\x02", b"\x03")])
    assert forms_of(joined) == (b"\x92\x01\x02", b"\x92\x01\x03")
    assert forms_of(KEPT.join([])) == (b"\x90", b"\x90")


def test_mark_leaves_a_buffer_where_it_is():
    buffer = memoryview(b"abcd").cast("H")
    head, memory = for_every_reader((b"\xc4\x04", buffer))
    assert memory is buffer
    marked = head + bytes(memory)
    assert marked == for_every_reader(b"\xc4\x04abcd")


@pytest.mark.parametrize(("declared", "number"), [(False, "4242"), (True, "****")])
def test_harness_gives_a_needing_job_the_own_form_with_frames(declared, number):
    pd, pydantic = pytest.importorskip("pandas"), pytest.importorskip("pydantic")

    class Card(pydantic.BaseModel):
        number: str

        @pydantic.field_serializer("number", when_used="json")
        def masked(self, _number: str) -> str:
            return "****"

    class Tools:
        @tool
        def card(self) -> Card:
            return Card(number="4242")

        @tool
        def part(self) -> pd.DataFrame:
            return pd.DataFrame({"units": range(5)})

        @tool
        def begin(self, ctx: Context) -> list[str]:
            parts = [ctx.submit("card"), ctx.submit("part")]
            return [*parts, ctx.submit("summary", needs=parts)]

        @tool
        def summary(self, ctx: Context) -> str:
            card, part = (job.result for job in ctx.needed())
            return f"{card['number']} and {len(part)} rows"

    with Harness(Tools, declared=declared) as h:
        results = [h.run_job(job) for job in h.call("begin")]
        assert results == [{"number": number}, h.call("part"), "4242 and 5 rows"]
