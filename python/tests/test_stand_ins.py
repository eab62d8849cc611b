"""What a tool returns in a declared class's place: rows, dumps, and other things altogether."""

import contextlib
import dataclasses
import datetime as dt
import enum
import json
import math
import os
import sqlite3
import types
import typing
from collections import OrderedDict, UserList, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Annotated, Any, Generic, NamedTuple, TypedDict, TypeVar
from zoneinfo import ZoneInfo

import numpy as np
import pandas as pd
import pytest
from numpy.typing import NDArray
from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    Field,
    PlainSerializer,
    RootModel,
    SecretStr,
    WrapSerializer,
    computed_field,
    create_model,
    model_validator,
)

import test_results
from hinted import take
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


def test_row_goes_through_the_authors_code(caplog):
    assert sent(Price, {"cents": 5} | ROW) == {"cents": 500}
    assert sent(Price, types.SimpleNamespace(cents=5)) == {"cents": 500}
    assert sent(Day, {"at": dt.date(2020, 1, 2)}) == {"at": "02.01.2020"}
    assert sent(Account, {"password": "x", "owner": ROW}) == {"owner": ANN, "has_password": True}
    assert not caplog.text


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


@pytest.mark.parametrize("hint", [Stats, PlainStats, Stats | UserOut, list[Stats]], ids=str)
def test_an_exception_never_becomes_a_record_of_defaults(hint):
    value = OSError("down")
    with pytest.raises(errors.InvalidResultError):
        sent(hint, [value] if hint == list[Stats] else value)


def test_empty_dict_gets_the_defaults():
    assert [sent(Stats, {}), sent(PlainStats, {})] == [{"hits": 0}] * 2


def test_root_model_and_rows_of_sqlite_stand_for_a_list():
    assert sent(list[UserOut], RootModel[list[UserInDB]]([ROW])) == [ANN]
    database = sqlite3.connect(":memory:")
    database.row_factory = sqlite3.Row
    rows = database.execute("select 'ann' as name, 'secret' as password_hash").fetchall()
    database.close()
    assert sent(list[UserOut], rows) == [ANN]
    assert test_results.sent(list[tuple[str, str]], rows) == [["ann", "secret"]]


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


Starred = Annotated[str, PlainSerializer(lambda text: "*" + str(text)[-2:])]


class Card(BaseModel):
    number: Starred
    holder: Masked
    limit: int = 0
    pin: str = Field(exclude=True)

    @computed_field
    def owner(self) -> UserOut:
        return UserOut(name=self.holder)


def test_records_under_a_serializer_are_filtered():
    class Team(BaseModel):
        members: Annotated[list[UserOut], WrapSerializer(lambda users, dump: dump(users))]

    assert sent(Team, {"members": [ROW]}) == {"members": [ANN]}


@pytest.mark.parametrize("hint", [NDArray[np.float64], tuple[str, float]], ids=str)
def test_batch_hint_without_a_type_of_items_publishes_no_schema(hint):
    def give(n): ...

    give.__annotations__ = {"n": list[int], "return": hint}
    assert not collect(tool(batch=2)(give)).tools["give"].signature.output_schema


class Totals(TypedDict):
    mean: float | None
    count: int


@pytest.mark.parametrize(
    ("hint", "value", "want"),
    [
        (float, Decimal("1.5"), 1.5),
        (list[float], [1.0, Decimal("1.5")], [1.0, 1.5]),
        (dict[str, dict[str, int]], {"a": {"b": Decimal(2)}}, {"a": {"b": 2}}),
        (Totals, {"mean": Decimal("1.5"), "count": Decimal(2)}, {"mean": 1.5, "count": 2}),
        (list[float] | str, [Decimal("1.5")], [1.5]),
        (Decimal | float, Decimal("1.50"), "1.50"),
    ],
    ids=str,
)
def test_decimal_is_a_number_where_the_schema_says_one(hint, value, want):
    assert test_results.sent(hint, value) == want


def test_dump_by_name_gets_the_aliases_of_the_schema():
    class Person(Aliased):
        @computed_field
        def is_new(self) -> bool:
            return not self.user_id

    got = result(Person, Person().model_dump(), declared=True, result_aliases=True)
    assert got == {"userId": 0, "is_new": True}


@pytest.mark.parametrize(("zone", "end"), [("UTC", "Z"), ("Europe/Berlin", "+01:00")])
def test_time_in_a_zone_has_one_form_and_can_be_sent_back(zone, end):
    class Event(BaseModel):
        times: list[dt.datetime]

    event = Event(times=[dt.datetime(2024, 1, 1, tzinfo=ZoneInfo(zone))])
    text = test_results.sent(Event, event)
    assert text == {"times": ["2024-01-01T00:00:00" + end]}
    assert take(Event, text) == event


def test_validator_that_changes_its_input_counts_once_beside_a_time_in_a_zone():
    class Payment(BaseModel):
        cents: int
        at: dt.datetime

        @model_validator(mode="before")
        @classmethod
        def in_cents(cls, data):
            data["cents"] *= 100
            return data

    value = {"cents": 2, "at": "2024-01-01T00:00:00+01:00[Europe/Berlin]"}
    assert take(Payment, value).cents == 200


def test_row_of_floats_is_no_doubtful_one_for_a_bound_or_a_nan():
    class Score(BaseModel):
        share: Annotated[float, Field(gt=0), PlainSerializer(lambda share: round(share, 2))]

    class Loss(BaseModel):
        loss: Annotated[float, AfterValidator(lambda loss: round(loss, 2))]

    options = {"declared": True, "check_results": True}
    assert result(Score, {"share": 0.001}, **options) == {"share": 0.0}
    assert math.isnan(result(Loss, {"loss": math.nan}, **options)["loss"])


class Visitor(BaseModel):
    city: str | None
    age: int | None
    score: float | None
    active: bool


@dataclasses.dataclass
class PlainVisitor:
    city: str | None
    age: int | None
    score: float | None


@pytest.mark.parametrize("kind", [Visitor, PlainVisitor])
def test_gap_of_pandas_is_null_where_no_nan_fits(kind):
    frame = pd.DataFrame({"city": ["Rome", None], "age": [30, None], "score": [1.5, None]})
    rows = [row | {"active": 0} if kind is Visitor else row for row in frame.to_dict("records")]
    gaps = test_results.sent(list[kind], rows)[1]
    assert gaps.pop("active", False) is False
    assert gaps == {"city": None, "age": None, "score": "NaN"}


@pytest.mark.parametrize("number", [float, np.float64, np.floating, Any], ids=str)
def test_nan_stays_where_it_fits(number):
    assert math.isnan(sent(list[number | None], [math.nan])[0])


def test_nan_of_numpy_is_a_gap_too():
    assert sent(list[str | None], ["a", np.float64("nan")]) == ["a", None]


def test_data_frame_for_a_list_of_maps_is_its_rows():
    frame = pd.DataFrame({"a": [1, 2]})
    assert test_results.sent(list[dict[str, int]], frame) == [{"a": 1}, {"a": 2}]
    sums = frame.assign(city="Rome").groupby("city").sum()
    assert sent(list[UserOut], pd.DataFrame([ROW])) == [ANN]
    assert test_results.sent(list[dict], sums) == [{"city": "Rome", "a": 3}]


def test_subclass_of_a_generic_typed_dict_has_the_type_that_it_was_given():
    class Envelope(TypedDict, Generic[T]):
        data: T

    class UserEnvelope(Envelope[UserOut]):
        page: int

    value = {"data": ROW, "page": 1}
    assert sent(UserEnvelope, value) == {"data": ANN, "page": 1}
    assert take(UserEnvelope, value) == {"data": UserOut(**ANN), "page": 1}


def test_dict_gets_no_default_that_only_holds_a_place():
    @dataclasses.dataclass
    class Doubled:
        n: int
        total: int = dataclasses.field(init=False, default=0)

        def __post_init__(self):
            self.total = 2 * self.n

    assert sent(Doubled, {"n": 2}) == {"n": 2}


def test_row_is_serialized_although_its_validator_cannot_read_the_outcome():
    class Tags(BaseModel):
        tags: Annotated[
            str,
            BeforeValidator(lambda text: text.strip()),
            PlainSerializer(lambda text: text.split()),
        ]

    assert sent(Tags, {"tags": "a b "}) == {"tags": ["a", "b"]}


def sqlite_row(query):
    with contextlib.closing(sqlite3.connect(":memory:")) as database:
        database.row_factory = sqlite3.Row
        return database.execute(query).fetchone()


@pytest.mark.parametrize("kind", [UserOut, PlainVisitor, UserOut | None], ids=str)
def test_one_row_in_the_place_of_a_list_of_records_is_refused(kind):
    row = sqlite_row("select 'ann' as name, 'secret' as password_hash")
    for value in (row, tuple(row), pd.Series(ROW)):
        with pytest.raises(errors.InvalidResultError, match=r"got `str` at \$\[0\]"):
            result(list[kind], value, declared=True, check_results=False)
        for hint in (list[kind], Sequence[kind], tuple[kind, ...], deque[kind]):
            with pytest.raises(errors.InvalidResultError, match=r"\$\.items"):
                sent(holder_of(hint), {"items": value})


def holder_of(hint):
    return create_model("Holder", items=(hint, ...))


class Rows(list):
    """Stands for the list of a relationship in SQLAlchemy."""


@pytest.mark.parametrize("origin", [list, Sequence, Iterable, deque], ids=str)
@pytest.mark.parametrize("container", [Rows, UserList, deque, tuple])
def test_each_list_of_a_model_is_filtered_in_whatever_container(origin, container):
    holder = holder_of(origin[UserOut])
    for value in ({"items": container([ROW])}, holder.model_construct(items=container([ROW]))):
        assert sent(holder, value) == {"items": [{"name": "ann"}]}
    with pytest.raises(errors.InvalidResultError):
        sent(holder, holder.model_construct(items=ROW))


@pytest.mark.parametrize("origin", [dict, Mapping, OrderedDict], ids=str)
def test_each_map_of_a_model_is_filtered_in_whatever_container(origin):
    holder = holder_of(origin[str, UserOut])
    for items in ({"a": ROW}, OrderedDict(a=ROW), types.MappingProxyType({"a": ROW})):
        assert sent(holder, holder.model_construct(items=items)) == {
            "items": {"a": {"name": "ann"}}
        }


def test_named_tuple_of_a_model_is_filtered_in_whatever_container():
    class Hit(NamedTuple):
        user: UserOut
        score: int = 1

    holder = holder_of(Hit)
    want = sent(holder, holder(items=Hit(UserOut(name="ann"))))
    assert "secret" not in str(want)
    for items in ((ROW, 1), [ROW, 1], {"user": ROW}):
        assert sent(holder, holder.model_construct(items=items)) == want


def test_series_keeps_its_labels_where_its_items_are_not_those_of_the_hint():
    counts = pd.Series({"a": 2, "b": 1})
    for hint in (list[dict], list[tuple[str, int]]):
        assert result(hint, counts, declared=True, check_results=False) == {"a": 2, "b": 1}


def test_rows_are_maps_under_the_hint_of_a_map():
    assert sent(list[dict], [sqlite_row("select 1 as id")]) == [{"id": 1}]
    frame = pd.DataFrame({"id": [7]}).set_index("id", drop=False)
    assert sent(list[dict], frame) == [{"id": 7}]


def test_labels_of_a_frame_are_dropped_only_where_they_say_nothing():
    frame = pd.DataFrame({"city": ["Rome", "Rome", "Oslo"], "n": [1, 2, 3]})
    counts = frame.groupby("city").agg({"city": "count"})
    assert sent(list[dict], counts)[1] == {"city_label": "Rome", "city": 2}
    years = pd.concat([frame], keys=[2020])
    assert sent(list[dict], years)[0] == {"level_0": 2020, "city": "Rome", "n": 1}
    numbered = pd.DataFrame([[5, "r", "c"]]).groupby([1, 2]).sum()
    assert sent(list[dict], numbered) == [{1: "r", 2: "c", 0: 5}]
    assert sent(list[dict], frame.groupby("n")[["n"]].describe())[0]["n"] == 1
    grouped = frame.groupby("city")[["city", "n"]].apply(lambda rows: rows)
    assert sent(list[dict], grouped) == frame.sort_values("city").to_dict("records")
    frame.index = frame.index.astype("uint8")
    assert sent(list[dict], frame) == frame.to_dict("records")


def test_tuple_of_numbers_is_no_row_for_classes_that_take_numbers():
    class Id(RootModel[int]):
        pass

    class Parsed(BaseModel):
        n: int

        @model_validator(mode="before")
        @classmethod
        def of_number(cls, value):
            return {"n": value} if isinstance(value, int) else value

    holder = holder_of(tuple[Id, ...])
    assert sent(holder, holder.model_construct(items=(1, 2))) == {"items": (1, 2)}
    for kind in Parsed, RootModel[UserOut]:
        with pytest.raises(errors.InvalidResultError):
            result(list[kind], (1, "secret"), declared=True, check_results=False)


def test_each_option_of_a_union_sees_all_items_of_an_iterable():
    holder = holder_of(Iterable[UserOut] | list[str])
    assert sent(holder, {"items": [ROW]}) == {"items": [ANN]}
    assert sent(holder, holder(items=iter([ROW]))) == {"items": [ANN]}
    assert sent(holder, {"items": iter([ROW])}) == {"items": [ANN]}


def test_typed_dict_that_has_lost_the_type_of_its_base_is_filtered_or_refused():
    class Envelope(TypedDict, Generic[T]):
        data: T

    class OfUser(Envelope[UserOut]):
        pass

    class Later(OfUser):
        pass

    if "__orig_bases__" in vars(Later):  # since Python 3.12
        assert sent(Later, {"data": ROW}) == {"data": ANN}
    else:
        with pytest.raises(
            errors.InvalidResultError, match="'data' of Later can't filter a result"
        ):
            sent(Later, {"data": ROW})


def test_large_array_under_the_hint_of_a_list_stays_a_list():
    assert sent(list[float], np.zeros(2**20 + 1)) == [0.0] * (2**20 + 1)


def test_a_named_tuple_of_a_c_library_has_fields():
    class Size(typing.NamedTuple):
        columns: int
        lines: int

    assert sent(Size, os.terminal_size((80, 24))) == sent(Size, Size(80, 24))
