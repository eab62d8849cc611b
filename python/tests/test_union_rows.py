"""Rows that are tried against several classes of a return hint."""

from collections.abc import Iterator
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Annotated, Literal

import pytest
from pydantic import (
    AfterValidator,
    BaseModel,
    Discriminator,
    Field,
    HttpUrl,
    RootModel,
    Tag,
    create_model,
)
from typing_extensions import TypedDict

from snakepit import errors, tool
from snakepit.testing import Harness


def sent(hint, value, **options):
    @tool
    def give() -> hint:
        return value

    with Harness(give, declared=True, **options) as tools:
        return tools.call("give")


@pytest.mark.parametrize("check", [False, True])
def test_iterator_for_a_list_keeps_its_items(check) -> None:
    class Part(BaseModel):
        xs: list[int] | None

    class Whole(Part):
        parts: dict[str, list[Part]]

    value = {"xs": reversed([1, 2]), "parts": {"a": iter([{"xs": map(abs, [-3])}])}}
    hint = Whole | create_model("Failure", error=(str, ...))
    assert sent(hint, value, check_results=check) == {"xs": [2, 1], "parts": {"a": [{"xs": [3]}]}}


@pytest.mark.parametrize("base", [BaseModel, TypedDict])
@pytest.mark.parametrize("discriminator", [None, "role"])
def test_row_gets_the_fields_of_its_tag_or_is_refused(base, discriminator) -> None:
    class Admin(base):
        role: Literal["admin"]
        name: str
        key: str

    class Guest(base):
        role: Literal["guest"]
        name: str

    hint = Annotated[Admin | Guest, Field(discriminator=discriminator)]
    page = create_model("Page", user=(hint, ...))
    make = SimpleNamespace if base is BaseModel else dict
    guest, more = {"role": "guest", "name": "ann"}, {"key": "secret"}
    assert sent(hint, make(**guest, **more)) == guest
    assert sent(page, SimpleNamespace(user=make(**guest, **more))) == {"user": guest}
    invalid = make(role="guest", name=None, **more)
    for kind, value in (hint, invalid), (page, SimpleNamespace(user=invalid)):
        with pytest.raises(errors.InvalidResultError):
            sent(kind, value)


def test_row_may_have_its_tag_under_an_alias() -> None:
    class Admin(BaseModel):
        role: Literal["admin"] = Field("admin", alias="type")
        name: str
        key: str

    class Guest(BaseModel):
        role: Literal["guest"] = Field("guest", alias="type")
        name: str

    row = {"type": "guest", "name": "ann", "key": "secret"}
    assert sent(Admin | Guest, SimpleNamespace(**row)) == {"role": "guest", "name": "ann"}
    with pytest.raises(errors.InvalidResultError, match="doesn't fit"):
        sent(Admin | Guest, SimpleNamespace(**row | {"name": None}), check_results=False)


@pytest.mark.parametrize("check", [False, True])
def test_iterators_keep_their_items_inside_any_container(check) -> None:
    @dataclass
    class Plain:
        xs: list[int]

    class Keys(TypedDict):
        xs: list[int]

    class Whole(BaseModel):
        plain: Plain
        keys: Keys
        pair: tuple[str, list[int]]
        root_of: RootModel[list[int]]

    def row(make):
        inner = {"plain": {"xs": make([1])}, "keys": {"xs": make([2])}}
        return inner | {"pair": ("a", make([3])), "root_of": make([4])}

    failure = create_model("Failure", error=(str, ...))
    assert sent(Whole | failure, row(iter), check_results=check) == row(list)
    groups = RootModel[dict[str, list[int]]]
    assert sent(groups | failure, {"a": iter([1])}, check_results=check) == {"a": [1]}


class Public(BaseModel):
    shown: Annotated[str, AfterValidator(str.lower)]


class Private(Public):
    salary: int


TAGGED = Annotated[Private, Tag("all")] | Annotated[Public, Tag("some")]
BY_SHOWN = Discriminator(lambda v: v["shown"] if isinstance(v, dict) else v.shown)


@pytest.mark.parametrize(
    ("hint", "more"),
    [
        (Annotated[TAGGED, BY_SHOWN], {}),
        (Annotated[TAGGED, Field(discriminator=BY_SHOWN)], {}),
        (Annotated[Public | Private, Field(union_mode="left_to_right")], {}),
        (Public | Private, {"salary": 9}),
    ],
)
def test_a_row_gets_the_option_that_pydantic_chooses(hint, more) -> None:
    row, expected = {"shown": "some", "salary": 9}, {"shown": "some", **more}
    assert sent(hint, row) == expected
    assert sent(list[hint], [row]) == [expected]
    assert sent(create_model("Page", rows=(list[hint], ...)), {"rows": [row]}) == {
        "rows": [expected]
    }


def test_an_iterator_beside_a_record_filters_too(caplog) -> None:
    row, hint = {"shown": "a", "salary": 9}, Public | Iterator[Public]
    assert sent(hint, row) == {"shown": "a"}
    assert sent(hint, [row]) == sent(hint, (r for r in [row])) == [{"shown": "a"}]
    assert not caplog.text


def test_the_check_takes_a_text_for_a_url() -> None:
    assert sent(HttpUrl, "http://example.com/", check_results=True) == "http://example.com/"
