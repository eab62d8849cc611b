"""Rows that are tried against several classes of a return hint."""

from typing import Annotated, Literal

import pytest
from pydantic import BaseModel, Field, create_model
from typing_extensions import TypedDict

from snakepit import tool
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
def test_invalid_row_gets_the_fields_of_its_tag(base, discriminator) -> None:
    class Admin(base):
        role: Literal["admin"]
        name: str
        key: str

    class Guest(base):
        role: Literal["guest"]
        name: str

    hint = Annotated[Admin | Guest, Field(discriminator=discriminator)]
    guest = {"role": "guest", "name": None}
    row = guest | {"key": "secret"}
    assert sent(hint, row) == guest
    assert sent(create_model("Page", user=(hint, ...)), {"user": row}) == {"user": guest}
