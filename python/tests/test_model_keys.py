"""Keys and bytes that the SDK must leave to a pydantic model."""

from collections.abc import Iterable
from types import EllipsisType
from typing import Annotated

import pytest
from pydantic import BaseModel, BeforeValidator, Field, create_model, field_validator
from typing_extensions import TypedDict

from hinted import refusal, signature_of, take


class Event(BaseModel):
    id: int | None = Field(None, alias="user_id")
    event: int = Field(alias="id")
    meta: dict[str, int] = {}


class Log(BaseModel):
    events: list[Event]


@pytest.mark.parametrize(
    ("sent", "got"),
    [({"id": 5}, (None, 5)), ({"id": 5, "user_id": 1}, (1, 5))],
)
def test_key_fills_one_field(sent, got) -> None:
    sent = sent | {"meta": {"event": 0, "user_id": 0}}
    for made in take(Event, sent), take(Log, {"events": [sent]}).events[0]:
        assert (made.id, made.event) == got


class Day(BaseModel):
    id: int = 0
    first_event: Event = Field(alias="firstEvent")


def test_key_that_could_fill_two_fields_is_refused() -> None:
    assert take(Day, {"id": 3, "first_event": {"user_id": 1, "id": 5}}).first_event.id == 1
    assert take(Day, {"first_event": {"id": 5}}).first_event.event == 5
    by_names = take(Day, {"firstEvent": {"id": 1, "event": 5}}).first_event
    assert (by_names.id, by_names.event) == (1, 5)
    mixed = {"firstEvent": {"id": 1, "event": 5, "user_id": 2}}
    assert "use only names, or only aliases" in str(refusal(Day, mixed))


def from_hex(value):
    return bytes.fromhex(value) if isinstance(value, str) else value


class ByDecorator(BaseModel):
    data: bytes

    @field_validator("data", mode="before")
    @classmethod
    def decode(cls, value, info):
        assert info.field_name == "data"
        return from_hex(value)


class ByConfig(BaseModel, val_json_bytes="hex"):
    data: bytes


def by_hint(validator):
    return create_model("ByHint", data=(Annotated[bytes, BeforeValidator(validator)], ...))


@pytest.mark.parametrize("model", [ByDecorator, ByConfig, by_hint(from_hex)])
@pytest.mark.parametrize("sent", ["deadbeef", b"\xde\xad\xbe\xef"])
def test_model_decodes_its_bytes(model, sent) -> None:
    assert take(model, {"data": sent}).data.hex() == "deadbeef"


def test_union_with_a_map_loses_no_key() -> None:
    class Filter(TypedDict):
        a: int

    assert take(Filter | dict[str, int], {"a": 1, "b": 2}) == {"a": 1, "b": 2}
    assert refusal(Filter | dict[str, int], {"a": 1, "b": "x"})


@pytest.mark.parametrize("sent", ["ab", {"a": 1}])
def test_iterable_checks_the_items_of_a_text_or_a_map(sent) -> None:
    assert take(Iterable[str], sent) == sent
    assert "Expected `int`" in refusal(Iterable[int], sent).message


def test_ellipsis_as_a_default_means_required() -> None:
    assert signature_of(bool | EllipsisType, default=...).bind({})[1] == {"x": ...}
    for hint in bool, Annotated[bool, Field()]:
        assert signature_of(hint, default=...).required == ("x",)
