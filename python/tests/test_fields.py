"""pydantic's Field and its like, as defaults and in hints."""

# Calls as defaults are the subject here.
# ruff: noqa: B008, RUF009

import dataclasses
import itertools
import json
import uuid
from datetime import datetime, timedelta
from typing import Annotated, Any, TypedDict

import attrs
import msgspec
import pydantic
import pytest
from pydantic import AliasChoices, AliasPath, Field

from hinted import refusal, schema_of, signature_of, take
from snakepit import Adapter, DefinitionError, errors, resource, tool
from snakepit._adapter import collect
from snakepit._lane.plaintool import plain_tools
from snakepit.testing import Harness


def default_of(hint: Any, **more: Any) -> Any:
    return signature_of(hint, **more).bind({})[1]["x"]


@tool
def report(
    topic: str = Field(description="what it is about", title="Topic", examples=["tea"]),
    dry_run: bool = Field(default=False),
    pages: int = Field(default=2, ge=1),
) -> str:
    return f"{topic} {dry_run} {pages}"


def test_field_gives_default_bounds_and_texts() -> None:
    with Harness(report) as tools:
        assert tools.call("report", topic="tea") == "tea False 2"
        with pytest.raises(errors.InvalidArgumentsError, match=">= 1"):
            tools.call("report", topic="tea", pages=0)
        with pytest.raises(errors.InvalidArgumentsError, match="missing argument 'topic'"):
            tools.call("report")
    schema = json.loads(collect(report).tools["report"].signature.input_schema)
    assert schema["required"] == ["topic"]
    assert schema["properties"] == {
        "topic": {
            "type": "string",
            "title": "Topic",
            "description": "what it is about",
            "examples": ["tea"],
        },
        "dry_run": {"type": "boolean", "default": False},
        "pages": {"type": "integer", "minimum": 1, "default": 2},
    }


@pytest.mark.parametrize(
    "default",
    [
        Field(3),
        Field(default_factory=lambda: 3),
        Field("3", validate_default=True),
        dataclasses.field(default=3),
        dataclasses.field(default_factory=lambda: 3),
        msgspec.field(default=3),
        msgspec.field(default_factory=lambda: 3),
    ],
)
def test_default_is_the_fields_value(default: Any) -> None:
    assert default_of(Annotated[int, pydantic.BeforeValidator(int)], default=default) == 3


@pytest.mark.parametrize("default", [Field(), Field(...), dataclasses.field(), msgspec.field()])
def test_field_without_a_default_is_required(default: Any) -> None:
    assert signature_of(int, default=default).required == ("x",)


def test_field_in_a_hint_has_its_default_unless_the_parameter_has_one() -> None:
    hint = Annotated[int, Field(default=3, strict=True)]
    assert (default_of(hint), default_of(hint, default=4)) == (3, 4)
    assert schema_of(hint)["default"] == 3
    assert not signature_of(hint).ignored


@pytest.mark.parametrize("default", [Field(default_factory=list), Field(default=[])])
def test_each_call_gets_a_list_of_its_own(default: Any) -> None:
    signature = signature_of(list[int], default=default)
    signature.bind({})[1]["x"].append(1)
    assert signature.bind({})[1] == {"x": []}


def test_factory_runs_once_a_call_and_sees_earlier_arguments_on_the_fast_path() -> None:
    count = itertools.count()

    @tool
    def f(
        a: int = Field(2, alias="first"),
        n: int = Field(default_factory=lambda: next(count)),
        b: int = Field(default_factory=lambda data: data["a"] * 10),
    ) -> None: ...

    read = plain_tools(collect(f).tools)["f"].arguments
    assert read(b"") == {"a": 2, "n": 0, "b": 20}
    assert read(msgspec.msgpack.encode({"first": 3})) == {"a": 3, "n": 1, "b": 30}
    assert read(msgspec.msgpack.encode({"a": 4, "n": 9, "b": 1})) == {"a": 4, "n": 9, "b": 1}


def test_alias_is_the_name_in_the_schema_and_in_errors() -> None:
    signature = signature_of(int, default=Field(validation_alias=AliasChoices("user-id", "uid")))
    assert json.loads(signature.input_schema)["required"] == ["user-id"]
    for name in ("user-id", "uid", "x"):
        assert signature.bind({name: 1}) == ([], {"x": 1})
    with pytest.raises(errors.InvalidArgumentsError, match=r"\$\.user-id"):
        signature.bind({"uid": "one"})
    with pytest.raises(errors.InvalidArgumentsError, match="two of its names"):
        signature.bind({"uid": 1, "x": 2})


def test_aliases_may_swap_names() -> None:
    @tool
    def f(a: Annotated[int, Field(alias="b")], b: Annotated[datetime, Field(alias="a")]) -> str:
        return f"{a} {b.year}"

    assert Harness(f).call("f", b=1, a="2020-01-01T00:00:00") == "1 2020"


def test_what_cannot_be_followed_is_named() -> None:
    signature = signature_of(int, default=Field(validation_alias=AliasPath("a", 0)))
    assert "AliasPath" in signature.ignored[0]
    assert signature.required == ("x",)


@pytest.mark.parametrize(
    "field",
    [Field(pattern="a"), Field(discriminator="kind"), Field(gt="a"), attrs.field(default=1)],
)
def test_field_that_cannot_be_applied_is_refused(field: Any) -> None:
    with pytest.raises(DefinitionError, match="can't be checked"):
        signature_of(int, default=field)


def test_dependency_of_another_framework_refuses_the_call() -> None:
    depends = type("Depends", (), {"__module__": "fastapi.params"})()
    for signature in signature_of(str, default=depends), signature_of(Annotated[str, depends]):
        for given in {}, {"x": "admin"}:
            with pytest.raises(errors.InvalidArgumentsError, match=r"'x'.*Depends"):
                signature.bind(given)


@pytest.mark.parametrize(
    "hint",
    [
        pydantic.StrictInt,
        Annotated[int, pydantic.Strict()],
        Annotated[int | None, Field(strict=True)],
        pydantic.conint(strict=True),
    ],
)
def test_strict_int_takes_no_float(hint: Any) -> None:
    assert take(hint, 2) == 2
    assert "valid integer" in str(refusal(hint, 2.0))


def test_strict_takes_the_forms_of_json() -> None:
    assert take(Annotated[datetime, pydantic.Strict()], "2020-01-01T00:00:00").year == 2020
    assert take(pydantic.StrictFloat, 2) == 2.0
    refusal(Annotated[timedelta, pydantic.Strict()], 2)


@dataclasses.dataclass
class Options:
    name: str = Field(min_length=1, alias="title")
    dry_run: bool = Field(default=False, description="change nothing")
    tags: list[str] = Field(default_factory=list)
    own: Annotated[list[int], Field(alias="mine")] = dataclasses.field(default_factory=lambda: [1])


class Page(TypedDict):
    size: Annotated[int, Field(default=10)]


def test_field_in_a_dataclass() -> None:
    assert take(list[Options], [{"title": "a"}]) == [Options("a", False, [], [1])]
    assert take(Options, {"name": "a", "mine": [2]}).own == [2]
    assert "missing" in str(refusal(Options, {}))
    assert "length" in str(refusal(Options, {"title": ""}))
    schema = json.loads(signature_of(Options).input_schema)["$defs"]["Options"]
    assert schema["required"] == ["title"]
    assert schema["properties"]["dry_run"]["default"] is False
    assert take(Page, {}) == {"size": 10}


def test_cache_tells_made_defaults_apart() -> None:
    runs = []

    @tool(cache=8)
    def fixed(n: int = Field(2, alias="m"), tags: list[str] = Field(default_factory=list)) -> int:
        runs.append(n)
        return n + len(tags)

    @tool(cache=8)
    def fresh(id: uuid.UUID = Field(default_factory=uuid.uuid4), /) -> str:  # noqa: A002
        return str(id)

    tools = Harness(fixed)
    assert [tools.call("fixed", **given) for given in ({}, {"m": 2}, {"m": 3})] == [2, 2, 3]
    assert runs == [2, 3]
    tools = Harness(fresh)
    assert tools.call("fresh") != tools.call("fresh")


class Scale(int):
    pass


@resource
def scale() -> Scale:
    return Scale(10)


class Scaled(Adapter):
    @tool(batch=4, wait=0)
    def many(self, by: Scale, n: list[int] = Field(2, ge=1, alias="m")) -> list[int]:
        return [by * one for one in n]

    @tool
    def one(self, by: Scale, n: int = Field(2, ge=1)) -> int:
        return by * n


@pytest.mark.parametrize("name", ["many", "one"])
def test_field_beside_batches_and_resources(name: str) -> None:
    with Harness(Scaled) as tools:
        assert (tools.call(name), tools.call(name, n=3)) == (20, 30)
        with pytest.raises(errors.InvalidArgumentsError, match=">= 1"):
            tools.call(name, n=0)
