"""No part of a return hint that may hide data is passed over."""

import dataclasses
import json
from types import SimpleNamespace
from typing import Annotated, Any

import pandas as pd
import pytest
from pydantic import (
    AfterValidator,
    AliasPath,
    BaseModel,
    BeforeValidator,
    Field,
    PlainSerializer,
    model_validator,
)
from typing_extensions import TypedDict

from snakepit import errors, tool
from snakepit._api.tool import DefinitionError
from snakepit.testing import Harness


def mask(_text):
    return "***"


Masked = Annotated[str, AfterValidator(mask)]


class Card(TypedDict):
    number: Masked


@dataclasses.dataclass
class Wallet:
    cards: list[Card]


class Model(BaseModel):
    number: Masked


def returning(hint, value, **options):
    def give():
        return value

    give.__annotations__["return"] = hint
    return tool(**options)(give)


@pytest.mark.parametrize(
    ("hint", "value", "sent"),
    [
        (Masked, "4111", "***"),
        (Annotated[str, BeforeValidator(mask)], "4111", "***"),
        (Annotated[Masked, PlainSerializer(str)], "4111", "***"),
        (Annotated[pd.DataFrame, AfterValidator(mask)], pd.DataFrame(), "***"),
        (dict[str, Masked | None], {"a": "4111"}, {"a": "***"}),
        (Wallet, Wallet([{"number": "4111"}]), {"cards": [{"number": "***"}]}),
    ],
)
def test_validator_in_a_return_hint_runs(hint, value, sent):
    with Harness(returning(hint, value)) as tools:
        assert tools.call("give") == sent


def test_validator_runs_for_a_chunk_and_an_item_of_a_batch():
    @tool
    def chunks() -> list[Masked]:
        yield "4111"

    @tool(batch=2)
    def items(n: list[int]) -> list[Masked]:
        return ["4111" for _ in n]

    with Harness(chunks) as tools:
        assert tools.call("chunks") == ["***"]
    with Harness(items) as tools:
        assert tools.call("items", n=1) == "***"


def test_validator_that_can_not_run_keeps_the_tool_from_starting():
    @tool
    def chunks() -> Annotated[list[str], AfterValidator(mask)]:
        yield "4111"

    @tool(batch=2)
    def whole(n: list[int]) -> Annotated[list[str], AfterValidator(mask)]:
        return n

    for function in chunks, whole:
        with pytest.raises(DefinitionError, match="validator"):
            Harness(function)


@pytest.mark.parametrize(
    ("hint", "value", "sent"),
    [
        (Model, {"number": "4111"}, {"number": "***"}),
        (Annotated[str, BeforeValidator(str), PlainSerializer(mask)], "4111", "***"),
    ],
)
def test_validator_in_a_model_and_a_serializer_mask(hint, value, sent):
    with Harness(returning(hint, value), declared=True) as tools:
        assert tools.call("give") == sent


@pytest.mark.parametrize("hint", ["Unknown", "list[Unknown]"])
def test_hint_with_an_unknown_name_sends_no_undeclared_field(hint):
    give = returning(hint, [{"password": "x"}])
    with Harness(give) as tools, pytest.raises(errors.InvalidResultError) as caught:
        tools.call("give")
    assert "define or import that name" in str(caught.value)


class Profile(BaseModel):
    name: str
    email: str | None = Field(None, validation_alias="public_email")


@pytest.mark.parametrize("many", [False, True])
def test_private_key_does_not_fill_a_field_that_reads_another(many):
    row = {"name": "Ann", "email": "private"}
    give = returning(list[Profile], [row]) if many else returning(Profile, row)
    with Harness(give, declared=True) as tools:
        assert "private" not in str(tools.call("give"))
        row["public_email"] = "public"
        assert "private" not in str(tools.call("give"))


MaskedInJson = Annotated[str, PlainSerializer(mask, when_used="json")]


class InJsonMode(BaseModel):
    number: MaskedInJson

    def model_dump(self, **options):
        return super().model_dump(**options | {"mode": "json"})


class ThroughJson(BaseModel):
    number: MaskedInJson

    def model_dump(self, **_options):
        return json.loads(self.model_dump_json())


@pytest.mark.parametrize("kind", [InJsonMode, ThroughJson])
def test_own_dump_that_asks_for_json_masks_for_every_caller(kind) -> None:
    with Harness(returning(kind, kind(number="4111"))) as tools:
        assert tools.call("give") == {"number": "***"}


@pytest.mark.parametrize("hint", [MaskedInJson | str, MaskedInJson | Any])
def test_plain_option_beside_a_mask_does_not_lift_it(hint) -> None:
    with Harness(returning(hint, "4111"), declared=True) as tools:
        assert tools.call("give") == "***"


class Stored(BaseModel):
    name: str = "ann"
    token: str = Field("hidden", exclude=True)


class Trimmed(BaseModel):
    name: str = "ann"
    token: str = "hidden"  # noqa: S105

    def model_dump(self, **_options):
        return {key: item for key, item in vars(self).items() if key != "token"}


@pytest.mark.parametrize("declared", [False, True])
def test_own_dump_is_called_under_a_validator(declared) -> None:
    same = AfterValidator(lambda value: value)
    with Harness(returning(Annotated[Trimmed, same], Trimmed()), declared=declared) as tools:
        assert tools.call("give") == {"name": "ann"}
    pair = Annotated[tuple[Trimmed, Trimmed], same]
    with Harness(returning(pair, (Trimmed(), Trimmed())), declared=declared) as tools:
        assert tools.call("give") == ({"name": "ann"}, {"name": "ann"})


def test_path_to_a_hidden_field_is_refused() -> None:
    class Named(BaseModel):
        name: str = Field(validation_alias=AliasPath("accounts", 0, "name"))

    class Leaking(BaseModel):
        token: str = Field(validation_alias=AliasPath("accounts", 0, "token"))

    with Harness(returning(Named, SimpleNamespace(accounts=[Stored()]))) as tools:
        assert tools.call("give") == {"name": "ann"}
    with (
        Harness(returning(Leaking, SimpleNamespace(accounts=[Stored()]))) as tools,
        pytest.raises(errors.InvalidResultError, match="`token`, which Stored excludes"),
    ):
        tools.call("give")


def test_validator_that_copies_its_input_gets_no_hidden_field() -> None:
    class Copying(BaseModel, extra="allow"):
        @model_validator(mode="before")
        @classmethod
        def copied(cls, account):
            return dict(account)

    with Harness(returning(Copying, Stored())) as tools:
        assert tools.call("give") == {"name": "ann"}
