"""Dicts and texts in a model's place that are neither its row nor its whole dump."""

import datetime as dt
from types import SimpleNamespace
from typing import Annotated

import pandas as pd
import pytest
from pydantic import (
    BaseModel,
    BeforeValidator,
    Field,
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


def test_a_missing_date_of_pandas_is_null() -> None:
    row = create_model("Row", day=(dt.date | None, ...))
    page = create_model("Page", rows=(list[row], ...))
    frame = pd.DataFrame({"day": pd.to_datetime(["2024-01-02", None])})
    expected = [{"day": dt.date(2024, 1, 2)}, {"day": None}]
    for rows in frame, frame.to_dict("records"), list(frame.itertuples()):
        assert sent(list[row], rows) == expected
        assert sent(page, page.model_construct(rows=rows)) == {"rows": expected}


@pytest.mark.parametrize("check", [False, True])
def test_json_as_a_text_is_refused(check) -> None:
    text = Line(price=2).model_dump_json()
    assert sent(Line | str, text, check_results=check) == text
    with pytest.raises(errors.InvalidResultError, match="Expected `object`, got `str`"):
        sent(Line, text, check_results=check)


def test_a_dict_that_can_be_no_dump_is_a_row() -> None:
    class User(BaseModel):
        public_id: str = Field(serialization_alias="id")
        role: str = "user"

    assert sent(Line, {"price": 2, "total": None}) == {"price": 2, "total": 4}
    assert sent(User, {"public_id": "u", "id": 7}) == {"public_id": "u", "role": "user"}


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


def test_an_instance_that_a_validator_gives_is_not_changed() -> None:
    user = create_model("User", email=(str | None, Field(None, validation_alias="shown")))
    kept = user(shown="a")
    page = create_model("Page", user=(Annotated[user, BeforeValidator(lambda _: kept)], ...))
    assert sent(page, SimpleNamespace(user=SimpleNamespace(email="b"))) == {"user": {"email": "a"}}


@pytest.mark.parametrize(("item", "dtype"), [("a", "category"), ("a", "object"), (1, "Int64")])
def test_a_gap_in_an_array_of_pandas_is_null(item, dtype) -> None:
    values = pd.Series([item, float("nan")], dtype=dtype).unique()
    assert repr(sent(list[type(item) | None], values)) == repr([item, None])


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
