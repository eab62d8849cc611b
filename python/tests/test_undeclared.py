"""No nesting of hints and stand-ins lets a field through that the hint doesn't declare."""

import collections
import dataclasses
import queue
import random
import types
from collections.abc import Mapping, Sequence, ValuesView
from typing import Annotated, Generic, NamedTuple, TypeVar

import pydantic
import pytest
from pydantic import BaseModel, Field, RootModel, create_model
from typing_extensions import TypedDict

from snakepit import tool
from snakepit.testing import Harness
from test_results import ANN, ROW, UserInDB, UserOut, result, sent


@dataclasses.dataclass
class PlainUser:
    name: str


class UserDict(TypedDict):
    name: str


class Other(BaseModel):
    size: int


class OtherDict(TypedDict):
    size: int


class Rows(list):
    pass


def leaf(dice):
    hint = dice.choice([UserOut, PlainUser, UserDict])
    value = dice.choice([ROW, UserInDB(**ROW), types.SimpleNamespace(**ROW)])
    return hint, value, {"name": "ann"}


def in_list(dice, hint, value, want):
    hints = [list[hint], Sequence[hint], tuple[hint, ...], collections.deque[hint]]
    container = dice.choice([list, tuple, Rows, collections.deque])
    return dice.choice(hints), container([value]), [want]


def in_pair(dice, hint, value, want):
    return tuple[hint, int], dice.choice([list, tuple])([value, 1]), [want, 1]


def in_map(dice, hint, value, want):
    origin = dice.choice([dict, Mapping, collections.OrderedDict])
    container = dice.choice([dict, collections.OrderedDict, types.MappingProxyType])
    return origin[str, hint], container({"k": value}), {"k": want}


def in_union(dice, hint, value, want):
    other = dice.choice([None, int, str, Other, OtherDict, list[Other], list[float]])
    return dice.choice([hint | other, other | hint]), value, want


def in_annotated(_dice, hint, value, want):
    return Annotated[hint, Field(description="")], value, want


def in_root(dice, hint, value, want):
    kind = RootModel[hint]
    return kind, dice.choice([value, kind.model_construct(value)]), want


def in_record(dice, hint, value, want):
    model = create_model("Model", item=(hint, ...))
    data = dataclasses.make_dataclass("Data", [("item", hint)])
    keys = TypedDict("Keys", {"item": hint})  # noqa: UP013
    kind, own = dice.choice(
        [(model, model.model_construct(item=value)), (data, data(value)), (keys, {"item": value})]
    )
    row = {"item": value, "password_hash": "secret"}
    return kind, dice.choice([own, row, types.SimpleNamespace(**row)]), {"item": want}


def in_named_tuple(dice, hint, value, _want):
    kind = NamedTuple("Named", [("item", hint)])  # noqa: UP014
    return kind, dice.choice([kind(value), (value,)]), None


WRAPPERS = [in_list, in_pair, in_map, in_union, in_annotated, in_root, in_record, in_named_tuple]


@pytest.mark.parametrize("seed", range(4))
def test_result_has_the_declared_fields_at_any_depth(seed):
    dice = random.Random(seed)  # noqa: S311
    for _ in range(150):
        case = leaf(dice)
        wrappers = dice.choices(WRAPPERS, k=dice.randint(1, 5))
        for wrap in wrappers:
            case = wrap(dice, *case)
        hint, value, want = case
        got = result(hint, value, declared=True)
        assert "secret" not in repr(got), hint
        assert got == want or in_named_tuple in wrappers, hint


STORED = UserInDB(**ROW)
T = TypeVar("T")


class Users(list[UserOut]):
    pass


@pydantic.dataclasses.dataclass
class Page(Generic[T]):
    items: list[T]


@pydantic.dataclasses.dataclass
class UserPage(Page[UserOut]):
    pass


def test_view_and_starred_tuple_are_filtered():
    assert sent(ValuesView[UserOut], {1: STORED}.values()) == [ANN]
    assert sent(tuple[int, *tuple[UserOut, ...]], (1, STORED, STORED)) == [1, ANN, ANN]


@pytest.mark.parametrize("hint", [Users, RootModel[list[UserOut]]])
def test_batch_is_filtered_by_the_items_of_a_class(hint):
    @tool(batch=2)
    def users(n: list[int]) -> hint:
        return [STORED for _ in n]

    with Harness(users, declared=True) as tools:
        assert tools.call("users", n=1) == ANN


@pytest.mark.parametrize(
    "hint", [[UserOut], (UserOut, int), queue.Queue[UserOut], UserPage], ids=str
)
def test_hint_that_names_a_model_and_cannot_filter_is_reported(hint, caplog):
    result(hint, None, declared=True)
    assert "filters no result" in caplog.text


def test_patched_dump_gets_its_computed_field_anew():
    class Line(BaseModel):
        count: int

        @pydantic.computed_field
        def total(self) -> int:
            return 2 * self.count

    assert sent(Line, Line(count=1).model_dump() | {"count": 5}) == {"count": 5, "total": 10}
