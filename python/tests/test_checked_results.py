"""With nothing set, a result that can't be encoded or doesn't fit its hint fails with its path."""

import collections
import dataclasses
import datetime as dt
import enum
import functools
import math
from collections.abc import Iterable, Iterator
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace
from typing import Annotated, Any, Literal, NamedTuple, NotRequired

import msgspec
import numpy as np
import pandas as pd
import pytest
from numpy.typing import NDArray
from pydantic import BaseModel, Field, PlainSerializer, field_validator, model_validator
from typing_extensions import TypedDict

from hinted import python_calls
from snakepit import Marker, errors, tool
from snakepit._tools.results.result import DEFAULT_KNOBS, Result
from snakepit._values.codec import FOR_JSON, KEPT, MSGPACK, forms_of
from snakepit.testing import Harness
from test_results import giving, result

FORMS = pytest.mark.parametrize("declared", [False, True], ids=["whole", "declared"])


class Row(TypedDict):
    id: int
    price: float
    note: NotRequired[str | None]


@dataclasses.dataclass
class Line:
    id: int
    tags: list[str] = dataclasses.field(default_factory=list)


class Model(BaseModel):
    id: int
    stock: int | None = None


class Positive(BaseModel):
    id: int = Field(gt=0)


class Point(NamedTuple):
    x: int
    y: int


class Colour(enum.Enum):
    RED = "red"


@dataclasses.dataclass
class Tree:
    size: int
    children: "list[Tree]"


ROW = {"id": 1, "price": 2.5}

MISFITS = [
    (int, None, "$"),
    (int, "seven", "$"),
    (int, 2.5, "$"),
    (int, Decimal("2.5"), "$"),
    (float, "x", "$"),
    (str, 7, "$"),
    (None, 7, "$"),
    (dict, [1], "$"),
    (list, {"a": 1}, "$"),
    (list[str], "abc", "$"),
    (dt.date, dt.datetime(2020, 1, 2, 3), "$"),
    (Literal["a"], "b", "$"),
    (Colour, "blue", "$"),
    (list[int], [1, None], "$[1]"),
    (list[int], np.array([1.0, 2.5]), "$[1]"),
    (list[float], np.zeros((2, 2)), "$[0]"),
    (list[list[int]], [[1], [2, "x"]], "$[1][1]"),
    (list[Literal["a", "b"]], ["a", "c"], "$[1]"),
    (list[Annotated[int, msgspec.Meta(ge=0)]], [1, -1], "$[1]"),
    (list[int | None], [1, None, "x"], "$[2]"),
    (list[int] | None, [1.5], "$[0]"),
    (tuple[int, str], (1, 2), "$[1]"),
    (tuple[int, str], (1,), "$"),
    (dict[str, int], {"a": "x"}, "$[...]"),
    (dict[str, int], {1.5: 1}, "$"),
    (Row, {"id": 1}, "$.price"),
    (Row, {"id": 1, "cost": 2.5}, "$.price"),
    (list[Row], [ROW, ROW | {"note": 3}], "$[1].note"),
    (list[Row], [ROW, None], "$[1]"),
    (list[Row], pd.DataFrame([ROW, ROW | {"id": "x"}]), "$[1].id"),
    (list[Line], [Line(1), Line(2, [3])], "$[1].tags[0]"),
    (Point, Point(1, None), "$.y"),
    (Tree, Tree(1, [Tree("x", [])]), "$.children[0].size"),
    (Model, None, "$"),
    (Model, {"id": "x"}, "$.id"),
    (Model, SimpleNamespace(id=None), "$.id"),
    (list[Model], [{"id": 1}, {"id": None}], "$[1].id"),
    (list[Positive], [{"id": 1}, {"id": 0}], "$[1].id"),
    (Line | Model, {"id": "x"}, "$"),
    (NDArray[np.int64], np.array([0.5]), "$"),
    (dict, {"euros": map(str, [1])}, "$.euros"),
    (Any, [1, object()], "$[1]"),
]


@FORMS
@pytest.mark.parametrize(("hint", "value", "path"), MISFITS)
def test_misfit_fails_the_call_with_its_path(hint, value, path, declared):
    with pytest.raises(errors.InvalidResultError) as refused:
        result(hint, value, declared=declared)
    assert refused.value.path.startswith(path)


FITS = [
    (float, np.float32(0.5), 0.5),
    (float, np.float64(0.5), 0.5),
    (float, 2, 2),
    (float, Decimal("0.5"), 0.5),
    (int, np.int64(7), 7),
    (int, 7.0, 7),
    (int, "7", 7),
    (int, np.int64(2**53 + 1), 2**53 + 1),
    (dt.date, "2024-01-02", dt.date(2024, 1, 2)),
    (list[int], {1: 2}.keys(), [1]),
    (int, 2**70, 2**70),
    (bool, np.True_, True),
    (Decimal, 0, 0),
    (str, Path("a"), "a"),
    (str, Colour.RED, "red"),
    (Colour, "red", "red"),
    (dict, Line(1), {"id": 1, "tags": []}),
    (dict[str, Any], Model(id=1), {"id": 1, "stock": None}),
    (dict[str, int], Point(1, 2), {"x": 1, "y": 2}),
    (dict[str, int], collections.Counter("aa"), {"a": 2}),
    (dict[str, list[int]], {"a": [2**70]}, {"a": [2**70]}),
    (list[float], np.array([0.5]), [0.5]),
    (list[float], [np.float64(0.5), 1], [0.5, 1]),
    (list[str], ["\ud800"], ["\ud800"]),
    (list[Row], [ROW, ROW | {"note": None}], [ROW, ROW | {"note": None}]),
    (NDArray[np.float64], np.array([1], np.int32), [1]),
    (Model, {"id": 1, "stock": 2}, {"id": 1, "stock": 2}),
]


@FORMS
@pytest.mark.parametrize(("hint", "value", "got"), FITS)
def test_what_converts_without_loss_fits(hint, value, got, declared):
    assert result(hint, value, declared=declared) == got


def test_gap_of_pandas_fits_none():
    assert result(list[int | None], [1, math.nan, pd.NA], declared=True) == [1, None, None]
    row = pd.Series({"id": 1, "stock": math.nan})
    assert result(Model, row, declared=True) == {"id": 1, "stock": None}


@FORMS
def test_chunk_and_item_of_a_batch_are_checked(declared):
    class Tools:
        @tool
        def count(self) -> Iterator[int]:
            yield from (1, None)

        @tool(batch=2)
        def double(self, n: list[int]) -> list[int]:
            return [None for _ in n]

        @tool(cache=2)
        async def later(self) -> int:
            return None

    with Harness(Tools, declared=declared) as tools:
        chunks = iter(tools.stream("count"))
        assert next(chunks) == 1
        for work in (
            chunks.__next__,
            lambda: tools.call("double", n=1),
            lambda: tools.call("later"),
        ):
            with pytest.raises(errors.InvalidResultError, match="valid integer"):
                work()


@FORMS
def test_check_runs_a_validator_once(declared):
    runs = []

    class Price(BaseModel):
        cents: int
        note = field_validator("cents")(lambda cents: runs.append(cents) or cents)

    class Bill(BaseModel):
        price: Price

        @model_validator(mode="before")
        @classmethod
        def in_cents(cls, data):
            data["price"]["cents"] *= 100
            return data

    got = result(list[Bill], [{"price": {"cents": 1}}], declared=declared)
    assert (got, runs) == ([{"price": {"cents": 100}}], [100])


@FORMS
@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (list[Row], [ROW | {"note": "a"}, ROW] * 50),
        (list[dict[str, Any]], [ROW] * 100),
        (dict[str, list[float]], {"a": [0.5] * 100}),
        (list[list[float]], np.zeros((100, 3))),
        (list[Line], [Line(1, ["a"])] * 100),
        (list[Model], [{"id": 1}] * 100),
    ],
    ids=["typed dicts", "dicts", "columns", "array", "dataclasses", "models"],
)
def test_rows_of_exact_types_take_no_step_each(hint, value, declared):
    encode = functools.partial(Result("give", hint, {}).encode, strict=True, declared=declared)
    for _ in range(20):  # the first results are compiled and sampled
        encode(value, MSGPACK, DEFAULT_KNOBS)
    assert python_calls(lambda: encode(value, MSGPACK, DEFAULT_KNOBS)) < 100


@FORMS
def test_quantity_does_not_lose_its_unit(declared):
    class Quantity(np.ndarray):
        unit = "km"

        def to_value(self): ...

    far = np.ones(2).view(Quantity)
    with pytest.raises(errors.InvalidResultError, match=r"\$\.far.*lose its unit"):
        result(dict, {"far": far}, declared=declared)
    far.unit = ""
    assert list(result(dict, {"far": far}, declared=declared)["far"]) == [1, 1]


def test_knobs_that_are_off_send_a_misfit_and_a_marker():
    assert result(int, "7", check_results=False) == "7"
    with Harness(giving(list, [object()]), strict=False) as tools:
        assert type(tools.call("give")[0]) is Marker


@FORMS
def test_typed_dict_in_a_dataclass_needs_its_keys(declared) -> None:
    @dataclasses.dataclass
    class Page:
        row: Row

    with pytest.raises(errors.InvalidResultError, match=r"`price`.*\$\.row"):
        result(Page, Page({"id": 1, "prize": 2.0}), declared=declared)


@FORMS
def test_keys_that_would_become_one_are_refused(declared) -> None:
    assert result(dict[int, str], {"1": "a", 2: "b"}) == {1: "a", 2: "b"}
    with pytest.raises(errors.InvalidResultError, match="two keys"):
        result(dict[int, str], {"1": "a", 1: "b"}, declared=declared)


@pytest.mark.parametrize("in_union", [False, True])
def test_iterator_in_a_field_keeps_its_items_in_json(in_union) -> None:
    @dataclasses.dataclass
    class Digits:
        listed: list[int]
        count: int

    hint = Digits | Line if in_union else Digits
    value = Digits(map(int, "123"), "3")
    sent = Result("give", hint, {}).encode(
        value, FOR_JSON, DEFAULT_KNOBS, strict=True, declared=True
    )
    assert MSGPACK.decode(sent) == {"listed": [1, 2, 3], "count": 3}


def test_class_that_only_json_can_write_reaches_every_caller() -> None:
    class ObjectId:
        def __str__(self):
            return "abc"

    class Document(BaseModel, arbitrary_types_allowed=True):
        id: Annotated[ObjectId, PlainSerializer(str, when_used="json")]

    assert result(Document, Document(id=ObjectId())) == {"id": "abc"}


def test_both_forms_get_the_items_of_a_lazy_field() -> None:
    class Lazy(BaseModel):
        items: Iterable[int]
        name: Annotated[str, PlainSerializer(str.upper, when_used="json")] = "a"

    sent = Result("give", Any, {}).encode(
        Lazy(items=[1, 2]), KEPT, DEFAULT_KNOBS, strict=True, declared=False
    )
    assert [MSGPACK.decode(form)["items"] for form in forms_of(sent)] == [[1, 2], [1, 2]]
