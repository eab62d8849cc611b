"""Models of two features each, against what pydantic itself makes of the same row."""

import datetime as dt
import itertools
from decimal import Decimal
from types import SimpleNamespace
from typing import Annotated, NewType

import pydantic
import pytest
from pydantic import AfterValidator, BaseModel, Field, PlainSerializer, computed_field, create_model
from typing_extensions import TypeAliasType

from test_union_rows import sent


def mask(text):
    return "*" + text[-1:]


def plus_one(n):
    return n + 1


class Computed(BaseModel):
    @computed_field
    def answer(self) -> int:
        return 42


class Excluding(BaseModel):
    secret: str = Field(exclude=True)


class WithInit(BaseModel):
    def __init__(self, **given):
        super().__init__(**given)


def for_json(kind, function):
    return Annotated[kind, PlainSerializer(function, when_used="json")]


# The field's hint, and its value in a row.
REPEATABLE = {
    "flag": (bool, 1),
    "number": (int, "3"),
    "decimal": (Decimal, 1.5),
    "base64": (pydantic.Base64Str, "WVE9PQ=="),
    "lowered": (Annotated[str, pydantic.StringConstraints(to_lower=True)], "A"),
    "alias": (Annotated[int, Field(default=0, alias="X")], 1),
    "mask for JSON": (for_json(str, mask), "abc"),
    "date for JSON": (for_json(dt.date, lambda day: f"{day:%d.%m.}"), dt.date(2024, 1, 2)),
    "mask in an alias": (TypeAliasType("Masked", Annotated[str, AfterValidator(mask)]), "abc"),
}
UNREPEATABLE = {
    "for JSON": for_json(int, plus_one),
    "in an alias": TypeAliasType("More", Annotated[int, PlainSerializer(plus_one)]),
    "in a NewType": NewType("More", Annotated[int, AfterValidator(plus_one)]),
}
BASES = [BaseModel, Computed, Excluding, WithInit]


@pytest.mark.parametrize(("base", "name"), list(itertools.product(BASES, REPEATABLE)))
@pytest.mark.slow
def test_every_form_of_a_value_gives_pydantics_json(base, name) -> None:
    hint, value = REPEATABLE[name]
    kind = create_model("Model", __base__=base, x=hint)
    row = {"x": value, "X": value, "secret": "s"}
    made = kind(**row)
    expected = made.model_dump(mode="json")
    if name == "decimal":  # a field keeps its type
        expected["x"] = Decimal(expected["x"])
    for form in made, row, SimpleNamespace(**row):
        assert sent(kind, form) == expected, form
