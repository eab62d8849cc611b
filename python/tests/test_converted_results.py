"""A result that fits its hint by a conversion reaches the caller converted."""

import dataclasses
import datetime as dt
import math
from decimal import Decimal
from pathlib import PurePosixPath
from typing import Annotated, Any
from uuid import UUID

import msgspec
import numpy as np
import pandas as pd
import pytest
from pydantic import AfterValidator, BaseModel, Field
from typing_extensions import TypedDict

from snakepit import errors, tool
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
    assert sent(Plain, {"a": "1", "more": "2"}) == {"a": 1, "more": "2"}


@pytest.mark.parametrize(
    ("hint", "value", "text"),
    [
        (tuple[int, int] | None, [1], r"of length 2, got 1 at \$;"),
        (list[tuple[int, int] | None], [[1]], r"of length 2, got 1 at \$\[0\]"),
        (set[int] | None, [1, 1], "an item twice"),
        (list[Report] | str, [{"values": ["x"]}], r"got `str` at \$\[0\].values\[0\]"),
        (list[int] | None, "x", r"Expected `array \| null`, got `str`"),
        (int, 1.5, "Expected `int`"),
        (dt.date, ID, "Expected `date`"),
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


def test_row_never_gets_the_values_of_the_row_that_a_validator_has_put_in_its_place():
    rows = [{"name": "ann", "due": "2001-01-01"}, {"name": "bob", "due": "2002-02-02"}]

    @tool
    def rank() -> Ranking:
        return {"count": "2", "rows": rows}

    with Harness(rank) as tools:
        assert tools.call("rank") == {"count": 2, "rows": rows}
