"""Dicts and texts in a model's place that are neither its row nor its whole dump."""

import datetime as dt
from types import SimpleNamespace
from typing import Annotated, Any

import pandas as pd
import pytest
from pydantic import (
    AliasChoices,
    AliasPath,
    BaseModel,
    BeforeValidator,
    Field,
    Json,
    PlainSerializer,
    computed_field,
    create_model,
    model_validator,
)

from snakepit import errors
from test_union_rows import sent


class Line(BaseModel):
    price: int

    @computed_field
    def total(self) -> int:
        return self.price * 2


class LineOut(Line):
    id: int
    paid: bool
    currency: str = "EUR"

    @computed_field
    def url(self) -> str:
        return f"/lines/{self.id}"


@pytest.mark.parametrize("check", [False, True])
def test_the_dump_of_a_base_gets_what_the_declared_class_adds(check, caplog) -> None:
    value = Line(price=2).model_dump() | {"id": 7, "paid": 1}
    result = sent(LineOut, value, check_results=check)
    assert result == LineOut(**value).model_dump()
    assert (type(result["paid"]), caplog.text) == (bool, "")


def test_a_dump_without_a_computed_field_is_reported(caplog) -> None:
    value = LineOut(price=2, id=7, paid=True).model_dump(exclude={"total", "currency"})
    assert sent(LineOut, value) == value
    assert "lacks its computed field `total`" in caplog.text
    with pytest.raises(errors.InvalidResultError, match="total"):
        sent(LineOut, value, check_results=True)


def test_what_a_dump_has_left_out_does_not_come_back(caplog) -> None:
    class Out(Line):
        quota: int | None = 100

        @computed_field
        def note(self) -> str | None:
            return None

    value = Out(price=1, quota=None).model_dump(exclude_none=True)
    assert (sent(Out, value, check_results=True), caplog.text) == (value, "")
    value = LineOut(price=2, id=7, paid=True, currency="USD").model_dump(exclude={"currency"})
    assert sent(LineOut, value) == value


def test_a_missing_date_of_pandas_is_null() -> None:
    row = create_model("Row", day=(dt.date | None, ...))
    page = create_model("Page", rows=(list[row], ...))
    frame = pd.DataFrame({"day": pd.to_datetime(["2024-01-02", None])})
    expected = [{"day": "2024-01-02"}, {"day": None}]
    for rows in frame, frame.to_dict("records"), list(frame.itertuples()):
        assert sent(list[row], rows) == expected
        assert sent(page, {"rows": rows}) == {"rows": expected}


def test_json_as_a_text_is_reported(caplog) -> None:
    text = Line(price=2).model_dump_json()
    assert (sent(Line | str, text), caplog.text) == (text, "")
    assert sent(Line, text) == text
    assert "JSON as a text" in caplog.text


def test_a_dict_that_can_be_no_dump_is_a_row() -> None:
    class User(BaseModel):
        public_id: str = Field(serialization_alias="id")
        role: str = "user"

    assert sent(Line, {"price": 2, "total": None}) == {"price": 2, "total": 4}
    assert sent(User, {"public_id": "u", "id": 7}) == {"public_id": "u", "role": "user"}


def test_a_stale_sum_of_inner_models_is_reported(caplog) -> None:
    class Order(BaseModel):
        lines: list[Line]

        @computed_field
        def sum(self) -> int:
            return sum(line.total for line in self.lines)

    dump = Order(lines=[Line(price=1)]).model_dump()
    assert (sent(Order, dump), caplog.text) == (dump, "")
    sent(Order, dump | {"sum": 0})
    assert "computes another value" in caplog.text


@pytest.mark.parametrize("alias", ["shown", AliasChoices("a", "shown"), AliasPath("all", 0)])
def test_a_rows_own_value_does_not_stand_in_for_an_alias_in_silence(alias, caplog) -> None:
    user = create_model("User", email=(str | None, Field(None, validation_alias=alias)))
    page = create_model("Page", users=(list[user], ...))
    rows = [SimpleNamespace(email="secret"), SimpleNamespace(email="secret", shown="a", all=["a"])]
    expected = [{"email": None}, {"email": "a"}]
    assert sent(list[user], rows) == expected
    assert (sent(page, {"users": rows}), caplog.text) == ({"users": expected}, "")
    assert sent(user, {"email": "dumped"}) == {"email": "dumped"}
    assert "its own 'email' is sent" in caplog.text


class Account(BaseModel):
    password: str | None = Field(None, exclude=True)
    name: str = "ann"
    __hash__ = None

    def __eq__(self, other):
        return True

    @computed_field
    def has_password(self) -> bool:
        return self.password is not None

    @computed_field
    def avatar(self) -> str:
        return None


def test_an_inner_dump_is_not_computed_again_beside_a_hook() -> None:
    class Outer(BaseModel):
        account: Account
        hides: bool = False

        def model_post_init(self, _):
            if self.hides:
                self.account.name = "*"

    inner = {"name": "ann", "has_password": True, "avatar": None}
    assert sent(Outer, {"account": inner})["account"] == inner
    assert sent(Outer, {"account": {"name": "ann"}, "hides": True})["account"]["name"] == "*"


def test_an_instance_that_a_validator_gives_is_not_changed() -> None:
    user = create_model("User", email=(str | None, Field(None, validation_alias="shown")))
    kept = user(shown="a")
    page = create_model("Page", user=(Annotated[user, BeforeValidator(lambda _: kept)], ...))
    assert sent(page, SimpleNamespace(user=SimpleNamespace(email="b"))) == {"user": {"email": "a"}}


@pytest.mark.parametrize(("item", "dtype"), [("a", "category"), ("a", "object"), (1, "Int64")])
def test_a_gap_in_an_array_of_pandas_is_null(item, dtype) -> None:
    values = pd.Series([item, float("nan")], dtype=dtype).unique()
    assert repr(sent(list[type(item) | None], values)) == repr([item, None])


def test_a_gap_stays_nan_where_the_hint_takes_floats() -> None:
    assert str(sent(list[float], pd.array([None], dtype="Float64"))[0]) == "nan"


@pytest.mark.parametrize("hint", [Any, object, Json[Any], Json])
def test_a_dump_keeps_a_field_of_any_type(hint) -> None:
    kind = create_model("Out", __base__=Line, note=(hint, ...))
    dump = kind(price=1, note='"123"').model_dump()
    assert sent(kind, dump) == dump


def test_a_dump_with_parsed_json_is_not_serialized_again() -> None:
    class Out(BaseModel):
        data: Json[dict[str, int]]
        price: Annotated[float, PlainSerializer(lambda cents: cents / 100)]

    assert sent(Out, Out(data="{}", price=1250).model_dump()) == {"data": {}, "price": 12.5}


@pytest.mark.parametrize("more", [{}, {"secret": "x"}])
def test_a_tree_of_dicts_is_validated_once(more, caplog) -> None:
    runs = []

    class Tree(BaseModel):
        colour: str = "red"
        kids: list["Tree"]

        @model_validator(mode="after")
        def count(self):
            runs.append(self)
            return self

    def tree(depth, fields):
        return fields | {"kids": [tree(depth - 1, fields) for _ in range(2 if depth else 0)]}

    assert sent(Tree, tree(5, more)) == tree(5, {"colour": "red"})
    assert (len(runs), caplog.text) == (63, "")


def test_check_results_refuses_a_map_that_would_miss_its_masks() -> None:
    day = Annotated[dt.date, PlainSerializer(lambda d: f"{d:%d.%m}", when_used="json")]

    class Card(BaseModel):
        number: Annotated[str, PlainSerializer(lambda _: "****", when_used="json")]
        note: str = ""

    class Out(BaseModel):
        cards: dict[day, Card]

        def model_dump(self, **options):
            return super().model_dump(**options | {"exclude_unset": True})

    with pytest.raises(errors.InvalidResultError, match='mode="json"'):
        sent(Out, Out(cards={dt.date(2020, 1, 1): Card(number="4111")}), check_results=True)
