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

from snakepit import errors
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
    like_a_dump = expected | {"x": value}
    for form in made, row, SimpleNamespace(**row), made.model_dump(), expected, like_a_dump:
        assert sent(kind, form) == expected, form


@pytest.mark.parametrize(("base", "name"), list(itertools.product(BASES, UNREPEATABLE)))
def test_code_does_not_run_again_on_a_dump(base, name) -> None:
    kind = create_model("Model", __base__=base, x=UNREPEATABLE[name])
    dump = kind(x=1, secret="s").model_dump(mode="json")  # noqa: S106
    assert sent(kind, dump) == dump


def test_a_hook_after_init_does_not_run_again_on_a_dump() -> None:
    class Taxed(BaseModel):
        price: int

        def model_post_init(self, _):
            self.price += 1

    assert sent(Taxed, Taxed(price=1).model_dump()) == {"price": 2}
    assert sent(Taxed, {"price": 1, "id": 7}) == {"price": 2}


def test_an_invalid_row_keeps_aliased_values_and_gets_real_defaults() -> None:
    @pydantic.dataclasses.dataclass
    class Row:
        name: str
        count: int = Field(0, alias="n")
        tags: list[str] = Field(default_factory=list)

    assert sent(Row, {"name": None, "n": 1}) == {"name": None, "count": 1, "tags": []}


def test_a_text_that_may_be_encoded_already_is_reported_or_refused(caplog) -> None:
    kind = create_model("Model", x=for_json(str, lambda text: text.encode().hex()))
    assert sent(kind, {"x": "61"}) == sent(kind, {"x": "a", "id": 1}) == {"x": "61"}
    assert "'x' is sent as it is" in caplog.text
    with pytest.raises(errors.InvalidResultError, match="return an instance"):
        sent(kind, {"x": "61"}, check_results=True)
