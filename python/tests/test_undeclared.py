"""No nesting of hints and stand-ins lets a field through that the hint doesn't declare."""

import collections
import dataclasses
import decimal
import pathlib
import queue
import random
import types
from collections.abc import Mapping, Sequence, ValuesView
from typing import Annotated, Generic, Literal, NamedTuple, TypeVar

import pydantic
import pydantic.v1
import pytest
from pydantic import BaseModel, Field, RootModel, create_model
from pydantic_core import to_jsonable_python
from typing_extensions import TypedDict

from snakepit import errors, tool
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
    other = dice.choice(
        [None, int, str, Other, OtherDict, list[Other], list[float], dict[str, int]]
    )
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
@pytest.mark.slow
def test_result_has_the_declared_fields_at_any_depth(seed):
    dice = random.Random(seed)  # noqa: S311
    for _ in range(150):
        case = leaf(dice)
        wrappers = dice.choices(WRAPPERS, k=dice.randint(1, 5))
        for wrap in wrappers:
            case = wrap(dice, *case)
        hint, value, want = case
        try:
            got = result(hint, value, declared=True)
        except errors.InvalidResultError:
            # Inside a model the rules are pydantic's: no other class stands in for a dataclass.
            if in_root in wrappers or in_record in wrappers:
                continue
            raise
        assert "secret" not in repr(got), hint
        assert to_jsonable_python(got) == want or in_named_tuple in wrappers, hint  # tuples stay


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


class OldUser(pydantic.v1.BaseModel):
    name: str


class Index(collections.UserDict[str, UserOut]):
    pass


def test_subclass_of_a_typed_user_dict_is_filtered():
    assert sent(Index, Index(a=STORED)) == {"a": ANN}


def test_view_and_starred_tuple_are_filtered():
    assert sent(ValuesView[UserOut], {1: STORED}.values()) == [ANN]
    assert sent(tuple[int, *tuple[UserOut, ...]], (1, STORED, STORED)) == [1, ANN, ANN]
    assert sent(tuple[UserOut, *tuple[UserInDB, ...]], (STORED, STORED)) == [ANN, ROW]


@pytest.mark.parametrize(
    "hint", [Users, RootModel[list[UserOut]], list[UserOut] | list[Other], UserOut], ids=str
)
def test_batch_is_filtered_by_the_items_of_a_class(hint):
    @tool(batch=2)
    def users(n: list[int]) -> hint:
        return [STORED for _ in n]

    with Harness(users, declared=True) as tools:
        assert tools.call("users", n=1) == ANN


@pytest.mark.parametrize(
    "hint", [[UserOut], (UserOut, int), queue.Queue[UserOut], UserPage, OldUser], ids=str
)
def test_hint_that_names_a_model_and_cannot_filter_sends_no_fields(hint):
    with pytest.raises(errors.InvalidResultError, match="can't filter a result"):
        result(hint, ROW, declared=True, check_results=False)


@pytest.mark.parametrize("hint", [queue.Queue[UserOut], queue.Queue[UserOut] | list[int]], ids=str)
def test_batch_whose_hint_cannot_filter_sends_no_fields(hint):
    @tool(batch=2)
    def users(n: list[int]) -> hint:
        return [ROW for _ in n]

    refusal = pytest.raises(errors.InvalidResultError, match="can't filter a result")
    with Harness(users, declared=True) as tools, refusal:
        tools.call("users", n=1)


class Public(TypedDict):
    kind: Literal["public"]
    name: str


class Admin(TypedDict):
    kind: Literal["admin"]
    name: str
    mail: str


@pytest.mark.parametrize("tagged", [{}, {"discriminator": "kind"}], ids=str)
def test_tag_chooses_the_typed_dict_of_a_row(tagged):
    holder = create_model("Holder", item=(Public | Admin, Field(**tagged)))
    row = {"kind": "public", "name": "ann", "mail": "secret"}
    assert sent(holder, holder.model_construct(item=row))["item"].keys() == {"kind", "name"}


def test_function_as_discriminator_chooses_the_typed_dict():
    class Hidden(TypedDict):
        name: Annotated[str, Field(exclude=True)]

    options = Annotated[UserDict, pydantic.Tag("shown")] | Annotated[Hidden, pydantic.Tag("hidden")]
    hint = RootModel[Annotated[options, pydantic.Discriminator(lambda _: "hidden")]]
    assert result(hint, hint({"name": "secret"}), declared=True) == {}


@pytest.mark.parametrize(
    ("other", "value"), [(collections.Counter[str], {"a": 1}), (pydantic.Json, '{"a": 1}')], ids=str
)
def test_map_of_another_option_is_no_row(other, value):
    holder = create_model("Holder", item=(UserOut | other, ...))
    assert result(holder, holder(item=value), declared=True) == {"item": {"a": 1}}


def test_row_with_an_unknown_tag_is_refused():
    hint = RootModel[list[Admin | Public]]
    rows = [{"kind": "guest", "name": "ann", "mail": "secret"}]
    with pytest.raises(errors.InvalidResultError, match=r"\$.*kind"):
        result(hint, rows, declared=True, check_results=False)


def test_number_for_a_decimal_keeps_its_option():
    class Priced(TypedDict):
        name: str
        price: decimal.Decimal

    row = {"name": "ann", "price": 0}
    assert result(Priced | UserDict, row, declared=True) == row


@pytest.mark.parametrize("kind", [UserOut, UserDict])
@pytest.mark.parametrize("other", [pathlib.Path, pydantic.HttpUrl, dict[str, Other]], ids=str)
def test_option_that_refuses_an_assigned_row_lets_no_field_through(kind, other):
    holder = create_model("Holder", item=(kind | other, ...))
    assert result(holder, holder.model_construct(item=ROW), declared=True) == {"item": ANN}
