"""Parameters whose hints come from elsewhere: a TypedDict, a generic base, FastAPI."""

import datetime as dt
from typing import Annotated, Generic, NotRequired, TypedDict, TypeVar, Unpack

import pytest
from pydantic import BaseModel, Field
from pydantic.fields import FieldInfo

from snakepit import Adapter, DefinitionError, errors, tool
from snakepit.testing import Harness


class Options(TypedDict):
    when: dt.date
    dry_run: NotRequired[bool]
    limit: NotRequired[Annotated[int, Field(alias="max")]]


@tool
def run(name: str, **options: Unpack[Options]) -> dict:
    return {"name": name, **options}


def test_unpacked_keys_are_parameters():
    with Harness(run) as tools:
        day = dt.date(2020, 1, 2)
        assert tools.call("run", name="a", when="2020-01-02") == {"name": "a", "when": day}
        assert tools.call("run", name="a", when=day, max=2)["limit"] == 2
        for wrong in ({}, {"when": day, "dry_run": "false"}, {"when": day, "typo": 1}):
            with pytest.raises(errors.InvalidArgumentsError):
                tools.call("run", name="a", **wrong)


def test_bounded_variable_of_a_base_has_the_type_that_the_adapter_gives():
    class Request(BaseModel):
        id: int = 0

    class Search(Request):
        limit: int = 10

    R = TypeVar("R", bound=Request)

    class Base(Adapter, Generic[R]):
        @tool
        def show(self, requests: list[R]) -> str:
            return repr(requests)

    class Searcher(Base[Search]): ...

    with Harness(Searcher) as tools:
        assert tools.call("show", requests=[{"limit": 3}]) == "[Search(id=0, limit=3)]"


def test_header_of_fastapi_is_refused():
    class Header(FieldInfo): ...

    @tool
    def who(x_user: Annotated[str | None, Header()] = None) -> str | None:
        return x_user

    with pytest.raises(DefinitionError, match=r"nothing fills the Header\(\) of 'x_user'"):
        Harness(who)


class Query(TypedDict, total=False):
    limit: Annotated[int, Field(default=10)]
    text: Annotated[str, Field(alias="q")]


def test_optional_key_gets_the_default_of_its_field_only_as_a_parameter(caplog):
    @tool
    def search(query: Query, **more: Unpack[Query]) -> tuple[dict, dict, Query]:
        return query, more, {}

    with Harness(search, declared=True) as tools:
        assert list(tools.call("search", query={})) == [{}, {"limit": 10}, {}]
    assert "the default of the optional key limit" in caplog.text
