"""A result that fits its hint by a conversion reaches the caller converted."""

import contextlib
import dataclasses
import datetime as dt
import enum
import json
import math
import sqlite3
from decimal import Decimal
from pathlib import PurePosixPath
from typing import Annotated, Any
from uuid import UUID

import jsonschema
import msgspec
import numpy as np
import pandas as pd
import pytest
from matplotlib.figure import Figure
from pydantic import AfterValidator, BaseModel, Field, computed_field, create_model
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column
from typing_extensions import TypedDict

from snakepit import errors, tool
from snakepit._tools.results.result import DEFAULT_KNOBS, Result
from snakepit._values.codec import JSON
from snakepit.testing import Harness

SERIES = pd.Series([1.0])
ID = UUID(int=1)


class Plain(BaseModel):
    a: int


class Nested(BaseModel):
    rows: list[Plain]
    limit: int = Field(1, gt=0)


class Report(TypedDict):
    values: list[float]


@dataclasses.dataclass(frozen=True)
class Count:
    name: str
    n: int


def sent(hint, value, *, declared=False):
    def give():
        return value

    give.__annotations__["return"] = hint
    with Harness(tool(give), declared=declared) as tools:
        return tools.call("give")


@pytest.mark.parametrize("declared", [False, True])
@pytest.mark.parametrize(
    ("hint", "value", "expected"),
    [
        (list[float], SERIES, [1.0]),
        (list[float] | None, SERIES, [1.0]),
        (dict[str, list[float]], {"a": SERIES}, {"a": [1.0]}),
        (list[Report], [{"values": SERIES}], [{"values": [1.0]}]),
        (list[dict], pd.DataFrame({"a": [1]}), [{"a": 1}]),
        (Plain, {"a": "1"}, {"a": 1}),
        (list[Plain], [{"a": 2}, {"a": "1"}], [{"a": 2}, {"a": 1}]),
        (Nested | None, {"rows": [{"a": "1"}], "limit": 2.0}, {"rows": [{"a": 1}], "limit": 2}),
        (list[Nested], [{"rows": [], "limit": "2"}], [{"rows": [], "limit": 2}]),
        (str, ID, str(ID)),
        (str, PurePosixPath("/a"), "/a"),
        (dict[str, int], {ID: True}, {str(ID): 1}),
        (int, True, 1),
        (int, np.True_, 1),
        (int, 3.0, 3),
        (int | bool, True, True),
        (Annotated[int, msgspec.Meta(ge=1)], True, 1),
        (float, Decimal("1.5"), 1.5),
        (Decimal, sum([]), Decimal(0)),
        (Decimal | int, 1, 1),
        (list[int | None], [1.0, math.nan], [1, None]),
        (Count, Count(ID, True), {"name": str(ID), "n": 1}),
    ],
)
def test_caller_gets_the_type_of_the_hint(hint, value, expected, declared):
    before = repr(value)
    assert repr(sent(hint, value, declared=declared)) == repr(expected)
    assert repr(value) == before


def test_only_what_needs_it_is_converted():
    assert repr(sent(tuple[int, Any], (True, True))) == "(1, True)"
    assert sent(Plain, {"a": "1", "more": "2"}) == {"a": 1}


@pytest.mark.parametrize(
    ("hint", "value", "text"),
    [
        (tuple[int, int] | None, [1], r"of length 2, got fewer items at \$\[1\]"),
        (list[tuple[int, int] | None], [[1]], r"of length 2, got fewer items at \$\[0\]"),
        (list[Report] | str, [{"values": ["x"]}], r"valid number.* at \$\[0\].values\[0\]"),
        (list[int] | None, "x", r"Expected `array \| null`, got `str`"),
        (int, 1.5, "valid integer"),
        (dt.date, ID, "valid date"),
    ],
)
def test_misfit_names_the_part(hint, value, text):
    with pytest.raises(errors.InvalidResultError, match=text):
        sent(hint, value)


class Dated(BaseModel):
    name: str
    due: dt.date


class Ranking(BaseModel):
    count: int
    rows: Annotated[list[Dated], AfterValidator(lambda rows: rows[::-1])]


class Profile(BaseModel):
    user_name: str = Field(alias="userName")
    plan: str = "free"
    tags: list[str] = []
    hidden: str = Field("x", exclude=True)

    @computed_field
    @property
    def initial(self) -> str:
        return self.user_name[0]


class Limits(BaseModel):
    a: int
    most: int = 3


class Team(BaseModel):
    lead: Limits
    rest: Annotated[list[Limits], AfterValidator(lambda rows: rows[::-1])] = []


@dataclasses.dataclass
class Quota:
    a: int
    most: int = 3


class Flagged(TypedDict):
    a: bool


class Base(DeclarativeBase): ...


class Stored(Base):
    __tablename__ = "stored"
    a: Mapped[int] = mapped_column(primary_key=True)
    secret: Mapped[str]


def row_of_sqlite():
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        db.row_factory = sqlite3.Row
        return db.execute("select 1 as a").fetchone()


ROW = row_of_sqlite()
STORED = Stored(a=1, secret="s")  # noqa: S106
OTHER = dataclasses.make_dataclass("Other", ["a"])(1)
FULL = {"a": 1, "most": 3}


@pytest.mark.parametrize("declared", [False, True])
@pytest.mark.parametrize(
    ("hint", "value", "expected"),
    [
        *(
            case
            for hint in (Limits, Quota)
            for value in ({"a": 1}, ROW, STORED, OTHER, pd.Series({"a": 1}))
            for case in [
                (hint, value, FULL),
                (list[hint], [value, FULL], [FULL, FULL]),
                (dict[str, hint | None], {"k": value}, {"k": FULL}),
            ]
        ),
        (Team, {"lead": STORED}, {"lead": FULL, "rest": []}),
        (
            Team,
            {"lead": {"a": 1}, "rest": [{"a": 1}, {"a": 2}]},
            {"lead": FULL, "rest": [{"a": 2, "most": 3}, FULL]},
        ),
        (list[Limits], [{"a": 1, "most": 5}, {"a": "1"}], [{"a": 1, "most": 5}, FULL]),
        (list[Limits], [{"a": True, "most": 3}], [FULL]),
        (Flagged, ROW, {"a": True}),
        (Flagged, STORED, {"a": True}),
        (list[Flagged], [{"a": 0}, {"a": np.int64(1)}], [{"a": False}, {"a": True}]),
        (bool | int, 1, 1),
        (dict, ROW, {"a": 1}),
        (list[dict[str, int]], [ROW], [{"a": 1}]),
        (list[tuple[int]], [ROW], [[1]]),
        (dict[str, int], {2024: 1, np.int64(2): 2, "a": 3}, {"2024": 1, "2": 2, "a": 3}),
    ],
)
def test_each_caller_gets_the_same_declared_fields(hint, value, expected, declared):
    got = sent(hint, value, declared=declared)
    assert json.dumps(got, sort_keys=True, default=int) == json.dumps(expected, sort_keys=True)


def test_dict_gets_the_declared_fields_through_every_door():
    row = {"userName": "ann", "more": 1}
    fields = {"user_name": "ann", "plan": "free", "tags": [], "initial": "a"}
    assert sent(Profile, row, declared=True) == fields
    assert sent(Profile, row) == fields
    assert sent(list[Profile], [row]) == [fields]


@pytest.mark.parametrize(
    ("hint", "value", "text"),
    [
        (bool, 2, "valid boolean"),
        (str, 1, "valid string"),
        (dict[str, int], {1: 1, "1": 2}, "Expected `str`"),
        (dict[str, int], {True: 1}, "valid string"),
    ],
)
def test_conversion_that_would_lose_something_is_refused(hint, value, text):
    with pytest.raises(errors.InvalidResultError, match=text):
        sent(hint, value)


@pytest.mark.parametrize("hint", [Figure, Any, list[Figure], dict[str, Any]])
def test_figure_is_a_file_for_each_caller(hint):
    value = {list[Figure]: [Figure()], dict[str, Any]: {"a": Figure()}}.get(hint) or Figure()
    assert "PNG" in repr(sent(hint, value))
    assert sent(hint, value) == sent(hint, value, declared=True)


class Level(enum.IntEnum):
    ONE = 1


NUMBERS = [0, True, 1.0, "1", Decimal(1), 1j, Level.ONE, np.int64(1), np.float32(1), 1 << 60]


@pytest.mark.parametrize("declared", [False, True])
@pytest.mark.parametrize("hint", [int, float, bool, Decimal, Decimal | None, complex, Level])
def test_number_that_fits_a_hint_arrives_in_the_form_of_its_schema(hint, declared):
    record = dataclasses.make_dataclass("Record", [("a", hint)])
    model = create_model("Model", a=(hint, ...))
    for whole, pack in (hint, lambda v: v), (record, record), (model, lambda v: {"a": v}):
        result, fitting = Result("give", whole, {}), []
        schema = jsonschema.Draft202012Validator(json.loads(result.schema(aliases=False)))
        for value in map(pack, NUMBERS):
            with contextlib.suppress(errors.InvalidResultError):
                data = result.encode(value, JSON, DEFAULT_KNOBS, strict=True, declared=declared)
                fitting.append(json.loads(data))
        assert fitting
        assert [value for value in fitting if not schema.is_valid(value)] == []


@pytest.mark.parametrize("hint", [Decimal, Decimal | None])
def test_number_as_the_default_of_a_decimal_is_a_text_in_the_declared_form(hint):
    model = create_model("Model", a=(hint, 0), b=(hint, 0.1), c=(hint, 0), d=(Decimal | int, 0))
    for value in model(c="1.50"), {"c": "1.50"}:
        result = Result("give", model, {})
        data = result.encode(value, JSON, DEFAULT_KNOBS, strict=True, declared=True)
        assert json.loads(data) == {"a": "0", "b": "0.1", "c": "1.50", "d": 0}


@pytest.mark.parametrize(
    "kind",
    [
        create_model("Model", a=(int, ...), name=(str, None), n=(int, 0)),
        dataclasses.make_dataclass("Record", [("a", int), ("name", str, None), ("n", int, 0)]),
    ],
)
def test_default_that_does_not_fit_its_hint_fails_no_list_of_dicts(kind):
    assert sent(list[kind], [{"a": 1}]) == [{"a": 1, "name": None, "n": 0}]


def test_parts_of_a_tuple_are_converted():
    @tool
    def give() -> tuple[list[float], list[float], list[str | None]]:
        return SERIES, [Decimal("1.5")], ["x", math.nan]

    with Harness(give, declared=True) as tools:
        assert repr(list(tools.call("give"))) == "[[1.0], [1.5], ['x', None]]"


def test_multi_value_dict_gives_one_value_where_that_is_declared():
    class Multi(dict):
        def getlist(self, key):
            return dict.__getitem__(self, key)

        def lists(self):
            return dict.items(self)

        def items(self):
            return [(key, values[0]) for key, values in self.lists()]

    assert sent(dict[str, str], Multi(a=["x", "y"]), declared=True) == {"a": "x"}


@pytest.mark.parametrize(
    ("hint", "value", "expected"),
    [
        (list[float], SERIES, [1.0]),
        (dict[str, float], {"b": Decimal("1.5")}, {"b": 1.5}),
        (Report, {"values": SERIES, "b": 1, "c": 1, "d": 1}, {"values": [1.0]}),
        (list[int | None], [math.nan], [None]),
        (None, pd.NA, None),
    ],
)
def test_option_beside_a_model_is_converted_too(hint, value, expected):
    assert repr(sent(Plain | hint, value, declared=True)) == repr(expected)
