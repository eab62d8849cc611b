"""Arguments that are dataclasses or attrs classes are what their __init__ makes."""

import base64
import dataclasses
from dataclasses import InitVar, dataclass, field
from datetime import datetime
from typing import Generic, TypeVar

import attrs
import pytest

from hinted import refusal, schema_of, signature_of, take
from snakepit import tool
from snakepit.testing import Harness

T = TypeVar("T")


@dataclass
class User:
    name: str
    is_admin: bool = field(init=False, default=False)


@attrs.define
class Member:
    name: str
    is_admin: bool = attrs.field(init=False, default=False)


@dataclass(init=False)
class Guest:
    name: str
    is_admin: bool = field(init=False, default=False)

    def __init__(self, first: str, last: str) -> None:
        self.name = first + last


@dataclass
class Team:
    users: list[User]


@dataclass(kw_only=True, frozen=True, slots=True)
class Square:
    side: int
    area: int = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "area", self.side**2)


@dataclass
class Price:
    amount: int
    scale: InitVar[int] = 1

    def __post_init__(self, scale: int) -> None:
        self.amount *= scale


@dataclass
class Signup(Generic[T]):
    name: str
    password: "InitVar[T]"
    sponsor: InitVar["User | None"] = None

    def __post_init__(self, password: T, sponsor: User | None) -> None:
        self.name += f" {password} {sponsor and sponsor.name}"


@attrs.define
class Mail:
    _to: str = attrs.field(converter=str.lower)
    copy: str = attrs.field(default="BOB", converter=str.lower, kw_only=True)


@attrs.define
class Event:
    title: str = attrs.field(converter=str.strip)
    at: datetime = attrs.field(converter=datetime.fromisoformat)


@pytest.mark.parametrize("kind", [User, Member, Guest])
def test_caller_cannot_set_a_field_that_init_does_not_take(kind):
    sent = {"name": "ann", "is_admin": True}
    assert take(kind, {"name": "ann"}).is_admin is False
    assert refusal(kind, sent).path == "$.x.is_admin"
    assert "init=False" in refusal(dict[str, kind | None], {"a": sent}).message
    assert "is_admin" not in signature_of(kind).input_schema


def test_class_inside_another_follows_its_init():
    @tool
    def admins(team: Team) -> list[bool]:
        return [user.is_admin for user in team.users]

    with Harness(admins) as tools:
        assert tools.call("admins", team={"users": [{"name": "a"}]}) == [False]


def test_result_has_the_fields_that_an_argument_lacks():
    @tool
    def grow(square: Square) -> Square:
        return dataclasses.replace(square, side=square.side + 1)

    with Harness(grow) as tools:
        assert tools.call("grow", square={"side": 2}) == {"side": 3, "area": 9}


def test_init_var_is_an_argument_and_no_part_of_a_result():
    @tool
    def same(price: Price) -> Price:
        return price

    with Harness(same) as tools:
        assert tools.call("same", price={"amount": 2, "scale": 100}) == {"amount": 200}
        assert tools.call("same", price={"amount": 2}) == {"amount": 2}
        assert "scale" not in tools._toolbox.tools["same"].signature.output_schema
    assert '"scale": {"type": "integer", "default": 1}' in signature_of(Price).input_schema
    assert refusal(Price, {"amount": 2, "scale": "x"}).path == "$.x.scale"


def test_init_var_may_be_required_generic_and_postponed():
    sent = {"name": "ann", "password": "x", "sponsor": {"name": "bob"}}
    assert take(Signup[str], sent).name == "ann x bob"
    assert refusal(Signup[str], {"name": "ann"}).path == "$.x.password"
    assert refusal(Signup[int], sent).path == "$.x.password"


def test_init_var_with_a_hint_that_cannot_be_read_stops_no_adapter():
    @dataclass
    class Odd:
        unknown: InitVar["Nowhere"] = None  # noqa: F821
        no_type: InitVar[3] = None
        bare: InitVar = None

    assert schema_of(Odd)
    assert type(take(Odd, {})) is Odd


def test_converters_run():
    assert take(Mail, {"_to": "ANN"}) == Mail("ann", copy="bob")


def test_converter_that_parses_is_left_out_for_a_value_that_has_its_type():
    assert take(Event, {"title": " a ", "at": "2024-02-29T12:00"}) == Event("a", "2024-02-29T12:00")


def test_bytes_are_decoded_once_and_defaults_are_converted_beside_a_parser():
    @attrs.define
    class Upload:
        data: bytes = attrs.field(converter=base64.b64decode)
        size: int = attrs.field(converter=int, default="5")
        tags: tuple = attrs.field(converter=tuple, factory=list)

    upload = take(Upload, {"data": base64.b64encode(b"abcdefgh").decode()})
    assert attrs.astuple(upload, recurse=False) == (b"abcdefgh", 5, ())
