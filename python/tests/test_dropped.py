"""The log names each field that a hint drops, once for each tool."""

import dataclasses
import re
import sqlite3
import types
from collections.abc import Iterator

import attrs
import msgspec
import pytest
from pydantic import BaseModel, ConfigDict, Field, computed_field
from typing_extensions import TypedDict

from snakepit import tool
from snakepit._telemetry import log
from snakepit.testing import Harness


@dataclasses.dataclass
class Event:
    kind: str


@dataclasses.dataclass
class Token(Event):
    text: str


class EventDict(TypedDict):
    kind: str


class EventStruct(msgspec.Struct):
    kind: str


class TokenStruct(EventStruct):
    text: str


class EventModel(BaseModel):
    kind: str


class TokenModel(EventModel):
    text: str
    hidden: str = Field("", exclude=True)


class ComputedModel(EventModel):
    @computed_field
    @property
    def text(self) -> str:
        return "hi"


class Renamed(BaseModel):
    kind: str = Field(alias="Kind")
    hidden: str = Field("", exclude=True)


class Open(BaseModel):
    model_config = ConfigDict(extra="allow")
    kind: str


class HoldsDict(BaseModel):
    event: EventDict


class HoldsEvent(BaseModel):
    event: Event


ROW = {"kind": "token", "text": "hi"}


def database_row():
    connection = sqlite3.connect(":memory:")
    connection.row_factory = sqlite3.Row
    try:
        return connection.execute("select 'token' as kind, 'hi' as text").fetchone()
    finally:
        connection.close()


@pytest.fixture
def lines(monkeypatch):
    """What a worker would tell its host."""
    told = []
    monkeypatch.setattr(log, "report_dropped", told.append)
    return told


def named(lines):
    return [re.search(r"field '(.*?)'", line)[1] for line in lines]


def giving(hint, value):
    def give():
        return value

    give.__annotations__["return"] = hint
    return tool(give)


@pytest.mark.parametrize(
    ("hint", "value", "want"),
    [
        (Event, Token("token", "hi"), ["text"]),
        (Event, ROW, ["text"]),
        (Event, database_row(), ["text"]),
        (Event, types.SimpleNamespace(**ROW, _private=1), ["text"]),
        (list[Event] | None, [Event("a"), Token("b", "hi"), Token("c", "ho")], ["text"]),
        (EventDict, ROW, ["text"]),
        (EventStruct, TokenStruct("token", "hi"), ["text"]),
        (EventModel, TokenModel(**ROW), ["text"]),
        (EventModel, ComputedModel(kind="token"), ["text"]),
        (EventModel, ROW, ["text"]),
        (dict[str, EventModel], {"a": Token("token", "hi")}, ["text"]),
        (HoldsDict, HoldsDict.model_construct(event=ROW), ["text"]),
        (HoldsEvent, HoldsEvent(event=Token("token", "hi")), ["text"]),
        (Event, Event("a"), []),
        (Event | Token, Token("token", "hi"), []),
        (EventModel | TokenModel, TokenModel(**ROW), []),
        (Renamed, {"Kind": "token", "hidden": "on purpose"}, []),
        (Open, ROW, []),
    ],
)
def test_a_field_that_a_result_loses_is_named_once(lines, hint, value, want):
    with Harness(giving(hint, value), declared=True) as tools:
        for _ in range(2):
            tools.call("give")
    assert named(lines) == want


def test_a_field_of_a_chunk_is_named_for_each_tool(lines):
    @tool
    def chat() -> Iterator[Event]:
        yield Token("token", "hi")

    with Harness(chat) as tools:
        assert list(tools.stream("chat")) == [{"kind": "token"}]
    with Harness(giving(Event, ROW), declared=True) as tools:
        tools.call("give")
    assert named(lines) == ["text", "text"]
    assert "a result of chat " in lines[0]


def test_the_keys_of_callers_fill_no_log(lines):
    row = {"kind": "token"} | {f"{n}{'x' * 1000}": n for n in range(1000)}
    with Harness(giving(EventDict, row), declared=True) as tools:
        tools.call("give")
    assert len(named(lines)) == 32
    assert max(map(len, named(lines))) == 64


@dataclasses.dataclass
class Cart:
    owner: str
    goods: list[str] = dataclasses.field(init=False, default_factory=list)


@attrs.define
class Basket:
    owner: str
    goods: list[str] = attrs.field(init=False, factory=list)


class Lookup:
    """Raises KeyError for an attribute that it lacks."""

    def __getattr__(self, name):
        if name.startswith("__"):
            raise AttributeError(name)
        return ROW[name]


@pytest.mark.parametrize("hint", [Event, EventModel])
def test_an_object_whose_fields_cannot_be_listed_is_sent_all_the_same(hint):
    with Harness(giving(hint, Lookup()), declared=True) as tools:
        assert tools.call("give") == {"kind": "token"}
