"""Required and NotRequired count also where annotations are postponed."""

from __future__ import annotations

import json
from typing import Annotated, NotRequired, Required, TypedDict

import pytest
from pydantic import Field

from hinted import refusal, take
from snakepit import tool
from snakepit._adapter import collect
from snakepit.testing import Harness


class Item(TypedDict):
    name: str
    note: NotRequired[str]
    rank: Annotated[NotRequired[int], Field(ge=0)]


class Patch(TypedDict, total=False):
    name: Required[str]
    note: str


@tool
def item(patch: Patch) -> Item:
    return {**patch, "internal": 1}


def test_schemas_require_only_the_required_keys():
    signature = collect(item).tools["item"].signature
    assert json.loads(signature.input_schema)["$defs"]["Patch"]["required"] == ["name"]
    assert json.loads(signature.output_schema)["$defs"]["Item"]["required"] == ["name"]


def test_result_may_lack_an_optional_key():
    with Harness(item, declared=True) as tools:
        assert tools.call("item", patch={"name": "a"}) == {"name": "a"}


@pytest.mark.parametrize(("hint", "wrong"), [(Patch, {}), (Item, {"name": "a", "rank": -1})])
def test_argument_needs_the_required_keys_and_no_more(hint, wrong):
    assert take(hint, {"name": "a"}) == {"name": "a"}
    assert refusal(hint, wrong)
