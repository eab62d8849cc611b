"""What a tool returns in a declared class's place: rows, dumps, and other things altogether."""

import dataclasses
import datetime as dt
import enum
import json
import math
import sqlite3
import types
from collections.abc import Iterable, Iterator
from typing import Annotated, Generic, NamedTuple, TypedDict, TypeVar

import pandas as pd
import pytest
from pydantic import (
    AfterValidator,
    BaseModel,
    Field,
    PlainSerializer,
    RootModel,
    SecretStr,
    computed_field,
)

import test_results
from snakepit import Adapter, errors, tool
from snakepit._adapter import collect
from snakepit.testing import Harness
from test_results import ANN, ROW, UserInDB, UserOut, result

T = TypeVar("T")
Masked = Annotated[str, AfterValidator(lambda text: "*" + text[-2:])]


def sent(hint, value):
    return result(hint, value, declared=True)


class Price(BaseModel):
    cents: Annotated[int, AfterValidator(lambda euros: euros * 100)]


class Euros(BaseModel):
    price: Annotated[float, PlainSerializer(lambda cents: cents / 100)] | None


class Account(BaseModel):
    password: str | None = Field(None, exclude=True)
    owner: UserOut

    @computed_field
    def has_password(self) -> bool:
        return self.password is not None


class Aliased(BaseModel):
    user_id: int = Field(0, serialization_alias="userId")


class Day(BaseModel):
    at: Annotated[dt.date, PlainSerializer(lambda day: day.strftime("%d.%m.%Y"))]


class Login(BaseModel):
    name: Masked
    password: str = Field(exclude=True)


class Page(BaseModel, Generic[T]):
    items: list[T]
    total: int = 0


@pytest.mark.parametrize(
    "model",
    [
        Price(cents=5),
        Euros(price=1500),
        Account(password="x", owner=ANN),  # noqa: S106
        Aliased(user_id=5),
        Day(at="2020-01-02"),
        Login(name="ann", password="x"),  # noqa: S106
    ],
    ids=lambda model: type(model).__name__,
)
def test_dump_is_sent_as_it_is(model):
    dump = model.model_dump(by_alias=True)
    assert sent(type(model), dump) == dump
    assert sent(Page[type(model)], {"items": [dump]}) == {"items": [dump], "total": 0}


def test_records_inside_a_dump_are_filtered():
    dump = {"owner": ROW, "has_password": True}
    assert sent(Account, dump) == {"owner": ANN, "has_password": True}


def test_row_goes_through_the_authors_code(caplog):
    assert sent(Price, {"cents": 5} | ROW) == {"cents": 500}
    assert sent(Price, types.SimpleNamespace(cents=5)) == {"cents": 500}
    assert sent(Day, {"at": dt.date(2020, 1, 2)}) == {"at": "02.01.2020"}
    assert sent(Account, {"password": "x", "owner": ROW}) == {"owner": ANN, "has_password": True}
    assert not caplog.text


def test_doubtful_field_is_reported_once_and_the_others_are_masked(caplog):
    class Payment(Price):
        card: Masked

    rows = [{"cents": cents, "card": "1234"} for cents in (0, 5, 6)]
    assert sent(list[Payment], rows) == [row | {"card": "*34"} for row in rows]
    (record,) = caplog.records
    assert record.levelname == "ERROR"
    assert "Payment, and its field 'cents'" in record.getMessage()


def test_invalid_row_is_refused_if_a_validator_or_an_alias_would_be_skipped():
    class Card(BaseModel):
        card: Masked
        note: str

    class Public(BaseModel):
        id: str = Field(validation_alias="public_id")
        note: str

    row = {"card": "1234", "id": "internal", "public_id": "p", "note": None}
    for hint in (Card, Public):
        with pytest.raises(errors.InvalidResultError, match=r"at \$\.note"):
            sent(hint, row)


class Stats(BaseModel):
    hits: int = 0


@dataclasses.dataclass
class PlainStats:
    hits: int = 0


@pytest.mark.parametrize("hint", [Stats, PlainStats, Stats | UserOut, Page[Stats]], ids=str)
@pytest.mark.parametrize("value", [{"error": "down"}, OSError("down")], ids=repr)
def test_another_thing_never_becomes_a_record_of_defaults(hint, value):
    with pytest.raises(errors.InvalidResultError):
        sent(hint, {"items": [value]} if hint is Page[Stats] else value)


def test_empty_dict_gets_the_defaults():
    assert [sent(Stats, {}), sent(PlainStats, {})] == [{"hits": 0}] * 2


def test_root_model_and_rows_of_sqlite_stand_for_a_list():
    assert sent(list[UserOut], RootModel[list[UserInDB]]([ROW])) == [ANN]
    database = sqlite3.connect(":memory:")
    database.row_factory = sqlite3.Row
    rows = database.execute("select 'ann' as name, 'secret' as password_hash").fetchall()
    database.close()
    assert sent(list[UserOut], rows) == [ANN]


@pytest.mark.parametrize(
    "hint",
    [
        Iterator[UserOut],
        Iterable[UserOut],
        tuple[UserOut, ...],
        list[UserOut] | None,
        Annotated[list[UserOut], "users"],
    ],
    ids=str,
)
def test_batch_is_filtered_under_each_hint_of_a_sequence(hint):
    def give(n): return [UserInDB(**ROW)] * len(n)  # fmt: skip

    give.__annotations__ = {"n": list[int], "return": hint}
    with Harness(tool(batch=2, wait=0)(give), declared=True) as tools:
        assert tools.call("give", n=1) == ANN


def test_inherited_tool_is_filtered_by_the_type_that_its_class_was_given():
    U = TypeVar("U")

    class Store(Adapter, Generic[T]):
        @tool
        def every(self) -> list[T]:
            return [ROW]

        @tool
        def page(self) -> Page[T]:
            return {"items": [ROW]}

    class Cached(Store[U]): ...

    class Users(Cached[UserOut]): ...

    with Harness(Users, declared=True) as tools:
        assert tools.call("every") == [ANN]
        assert tools.call("page") == {"items": [ANN], "total": 0}


def test_dump_of_another_class_is_still_masked():
    class CardIn(BaseModel):
        number: str

        @computed_field
        def brand(self) -> str:
            return "visa" if self.number[0] == "4" else "other"

    class CardOut(CardIn):
        number: Annotated[str, PlainSerializer(lambda text: "*" + text[-2:])]

    assert sent(CardOut, CardIn(number="4111").model_dump()) == {"number": "*11", "brand": "visa"}


class Point(NamedTuple):
    x: int
    y: int


class Line(TypedDict):
    start: tuple[int, int]


class Users(list[UserOut]): ...


@pytest.mark.parametrize(
    ("hint", "value", "want"),
    [
        (tuple[int, int], Point(1, 2), [1, 2]),
        (dict[str, list[tuple[int, int]]] | None, {"a": [Point(1, 2)]}, {"a": [[1, 2]]}),
        (Line, {"start": Point(1, 2)}, {"start": [1, 2]}),
        (list[float], pd.Series([1.0, 2.0]), [1.0, 2.0]),
        (list[Point], [[1, 2]], [{"x": 1, "y": 2}]),
        (Users, Users([UserInDB(**ROW)]), [ANN]),
    ],
)
def test_lists_and_records_have_the_shape_of_their_schema(hint, value, want):
    assert test_results.sent(hint, value) == want


def test_schema_is_json_whatever_its_defaults_and_examples_are():
    class Level(enum.IntEnum):
        LOW = 1

    class Fit(BaseModel, json_schema_extra={"examples": [{"day": dt.date(2020, 1, 1)}]}):
        loss: float = math.inf
        counts: dict[Level, int] = {Level.LOW: 1}

    @tool
    def fit(start: Fit) -> Fit:
        return start

    signature = collect(fit).tools["fit"].signature
    for text in (signature.input_schema, signature.output_schema):
        assert '"Infinity"' in text
        assert "2020-01-01" in text
        json.loads(text, parse_constant=pytest.fail)
    assert test_results.sent(Fit, Fit()) == {"loss": "Infinity", "counts": {"1": 1}}


def test_text_for_a_secret_never_leaves_in_a_row():
    class Client(BaseModel):
        key: SecretStr
        more: dict[str, SecretStr] = {}
        calls: int = 0

        @computed_field
        def is_new(self) -> bool:
            return not self.calls

    class Clients(BaseModel):
        keys: dict[str, SecretStr] = {}

    row = {"key": "secret", "more": {"a": "secret"}}
    for hint, value in [
        (Client, row),
        (Client, row | {"is_new": True}),
        (Clients, {"keys": row["more"]}),
    ]:
        assert "secret" not in str(sent(hint, value))
    with pytest.raises(errors.InvalidResultError):
        sent(Client, row | {"calls": None})
