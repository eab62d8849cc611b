"""The results whose JSON the worker writes, and those that it leaves to the host."""

import datetime as dt
import json
import math
import zoneinfo
from typing import Any

import msgspec
import pytest
from pydantic import BaseModel

from snakepit import _values
from snakepit._tools.results.result import DEFAULT_KNOBS, Knobs, Result
from snakepit._values import codes
from snakepit._values.codec import FOR_JSON


class Event(BaseModel):
    at: dt.datetime


class Note(BaseModel):
    details: dict[str, Any]


def written(hint, value, knobs=DEFAULT_KNOBS, **more):
    """Gives the JSON that the worker writes; None if it sends msgpack."""
    result = Result("give", hint, {})
    parts = result.encode(value, FOR_JSON, knobs, strict=True, declared=True, **more)
    sent = _values.decode(_values.joined(parts))
    is_text = isinstance(sent, msgspec.msgpack.Ext) and sent.code == codes.JSON_TEXT
    return json.loads(sent.data) if is_text else None


@pytest.mark.parametrize("hint", [Any, list, list[dict], list[dict[str, Any]]])
def test_plain_values_without_a_hint_are_written(hint):
    rows = [{"name": 'Köln "1"', "score": 0.5, "note": None, "raw": b"\xfb\xff"}]
    assert written(hint, rows) == [rows[0] | {"raw": "+/8="}]


def test_text_is_written():
    assert written(str, "Grüße\n") == "Grüße\n"


@pytest.mark.parametrize(
    "value",
    [
        b"bytes",
        "\ud800",
        [math.nan],
        {"limit": -math.inf},
        {"$file": "a.txt", "content": b"a"},
        {1: "a", "1": "b"},
        [dt.timedelta(seconds=90)],
        [1 << 70],
    ],
)
def test_forms_that_only_the_host_has_are_left_to_it(value):
    assert written(Any, value) is None


def test_json_above_the_limit_leaves_the_shorter_msgpack():
    thirds = [1 / 3] * 100
    assert written(list[float], thirds, Knobs(max_payload=2000)) == thirds
    assert written(list[float], thirds, Knobs(max_payload=1000)) is None


def test_reader_of_files_gets_json_only_if_it_can_have_none():
    noon = dt.datetime(2026, 1, 2, 12, tzinfo=dt.UTC)
    assert written(Event, Event(at=noon), pictures="") == {"at": "2026-01-02T12:00:00Z"}
    assert written(Note, Note(details={"scan": b"%PDF"}), pictures="") is None
    assert written(Any, {"scan": b"%PDF"}, pictures="") is None


def test_offset_with_seconds_is_left_to_the_host():
    berlin = zoneinfo.ZoneInfo("Europe/Berlin")
    old = dt.datetime(1880, 1, 2, 12, tzinfo=berlin)
    assert written(Event, Event(at=old)) is None
    assert written(Note, Note(details={"at": old})) is None
    odd = dt.timezone(dt.timedelta(seconds=3208))
    assert written(list[dt.time], [dt.time(1, tzinfo=odd)]) is None
    assert written(list[dt.datetime | int], [dt.datetime(2026, 1, 2, tzinfo=odd)]) is None
    assert written(Event, Event(at=old.replace(year=2026))) == {"at": "2026-01-02T12:00:00+01:00"}
