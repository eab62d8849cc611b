"""Constraints hold beside pydantic's validators and types, and refuse no value that is right."""

import datetime as dt
import enum
import math
from collections.abc import Iterable
from dataclasses import dataclass, field
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import annotated_types as at
import numpy as np
import pytest
from msgspec import Meta
from pydantic import (
    AfterValidator,
    AnyUrl,
    BaseModel,
    BeforeValidator,
    Field,
    PlainValidator,
    SecretStr,
    StringConstraints,
    UrlConstraints,
    ValidationError,
    WrapValidator,
)
from pydantic_core import core_schema

from hinted import refusal, schema_of, signature_of, take
from snakepit import DefinitionError


class Address:
    """Its values are texts, as those of pydantic's EmailStr are."""

    @classmethod
    def __get_pydantic_core_schema__(cls, source, handler):
        return core_schema.no_info_after_validator_function(str.lower, core_schema.str_schema())


def unchanged(value):
    return value


def named_maximum(value, validate):
    return 99 if value == "max" else validate(value)


def minus_one_if_invalid(value, validate):
    try:
        return validate(value)
    except ValidationError:
        return -1


SAME = AfterValidator(unchanged)
TO_PATH = WrapValidator(lambda value, validate: Path(validate(value)))
DOUBLED = WrapValidator(lambda value, validate: validate(value) * 2)
EMPTY_IS_NONE = AfterValidator(lambda text: text or None)
STRIPPED = BeforeValidator(str.strip)
SPLIT = BeforeValidator(lambda text: text.split(","))
EAST = dt.timezone(dt.timedelta(hours=2))
TEXT_UNCHECKED = WrapValidator(lambda v, validate: v if isinstance(v, str) else validate(v))
NAMED = WrapValidator(named_maximum)
ONLY_HTTPS = UrlConstraints(allowed_schemes=["https"])
LOWER = StringConstraints(to_lower=True)
NOON = dt.datetime(2030, 1, 1, 12)
IN_LONDON = NOON.replace(tzinfo=ZoneInfo("Europe/London"))


@pytest.mark.parametrize(
    ("hint", "right", "got", "wrong"),
    [
        (Annotated[Address, Field(max_length=3)], "A@b", "a@b", "aa@b"),
        (Annotated[Address | None, at.MaxLen(3)], "A@b", "a@b", "aa@b"),
        (Annotated[Address, Field(pattern="b$")], "A@b", "a@b", "a@c"),
        (Annotated[str, Meta(pattern="^[A-Z]{3}$"), LOWER], "USD", "usd", "usd"),
        (Annotated[dt.datetime, at.Timezone(None), SAME], NOON.isoformat(), NOON, f"{NOON}Z"),
        (Annotated[int, at.Not(lambda v: v > 1)], 1, 1, 5),
        (Annotated[int | None, at.Predicate(lambda v: 1 / (v or 0) > 0)], None, None, 0),
        (Annotated[Any | None, at.Gt(0)], 1, 1, "x"),
        (Annotated[Iterable[int], Meta(max_length=1), AfterValidator(list)], [1], [1], [1, 2]),
        (Annotated[set[int], Field(min_length=2)], [1, 2], {1, 2}, [1, 1]),
        (Annotated[frozenset[int] | None, Meta(min_length=2)], [1, 2], {1, 2}, [1, 1]),
        (Annotated[set[int], at.MaxLen(1)], [1, 1], {1}, [1, 2]),
        (Annotated[float, Field(gt=0, lt=math.inf)], 1.0, 1.0, math.inf),
        (Annotated[int, at.Interval(ge=-math.inf, le=1)], 1, 1, 2),
        (Annotated[str, at.Len(-1, 2.0)], "ab", "ab", "abc"),
        (Annotated[str, at.Len(1, math.inf)], "a", "a", ""),
        (Annotated[int, at.MultipleOf(-2)], 4, 4, 3),
        (Annotated[set[int], at.Le({1})], [1], {1}, [2]),
        (Annotated[dt.time, Field(ge="09:00")], "10:00:00", dt.time(10), "08:00:00"),
        (Annotated[dt.datetime | float, Field(le=3600)], NOON, NOON, 3601.0),
        (Annotated[str, Field(pattern=r"^(?=.*\d)")], "a1", "a1", "abc"),
        (Annotated[str | None, Field(pattern="^(?!x)"), SAME, Field(gt="")], "a", "a", "x"),
        (Annotated[str, SAME, Field(pattern="^(?!x)")], "a", "a", "x"),
        (Annotated[str, StringConstraints(pattern="^(?!x)", to_lower=True)], "AB", "ab", "x"),
        (Annotated[AnyUrl | None, ONLY_HTTPS], "https://a.b", AnyUrl("https://a.b"), "http://a.b"),
        (Annotated[AnyUrl | None, ONLY_HTTPS, SAME], None, None, "http://a.b"),
        (Annotated[Annotated[int, AfterValidator(str)] | float, at.MaxLen(1)], 9, "9", 99),
        (
            Annotated[dt.datetime, at.Timezone(dt.UTC)],
            f"{NOON}Z",
            NOON.replace(tzinfo=dt.UTC),
            IN_LONDON,
        ),
        (Annotated[float | list[float], Field(allow_inf_nan=False)], [1.0], [1.0], math.nan),
        (Annotated[np.ndarray, Field(allow_inf_nan=False)], [1.0], [1.0], [1.0, math.nan]),
        (Annotated[float, Meta(le=1e9), AfterValidator(lambda v: v - 9)], 9.0, 0.0, 1e9 + 1),
        (Annotated[str, Meta(min_length=2), AfterValidator(lambda s: s + "!")], "ab", "ab!", "a"),
        (Annotated[int, Meta(ge=0), AfterValidator(lambda i: [10, 20][i])], 1, 20, -1),
        (Annotated[str, Meta(max_length=3), AfterValidator(str.split)], "a", ["a"], "abcd"),
        (Annotated[int, Meta(ge=0), Meta(le=5), AfterValidator(lambda v: v - 10)], 5, -5, 7),
        (Annotated[AnyUrl | int, ONLY_HTTPS, SAME], 1, 1, "http://a.b"),
        (Annotated[dt.timedelta, Field(le="01:00:00")], 60, dt.timedelta(minutes=1), 7200),
    ],
)
def test_right_value_passes_and_wrong_one_does_not(hint, right, got, wrong, caplog):
    assert take(hint, right) == got
    assert refusal(hint, wrong).path.startswith("$.x")
    assert not caplog.records
    assert math.inf not in schema_of(hint).values()


@pytest.mark.parametrize("kind", [np.ndarray, np.ndarray | None])
@pytest.mark.parametrize("beside", [(), (SAME,)])
@pytest.mark.parametrize("bound", [Field(gt=1), at.MultipleOf(2), at.MultipleOf(2.0)])
def test_bound_holds_for_each_item_of_an_array(kind, beside, bound):
    hint = Annotated[(kind, bound, *beside)]
    assert take(hint, np.array([[2, 4]])).tolist() == [[2, 4]]
    assert refusal(hint, np.array([[2, 1]])).path == "$.x"


@pytest.mark.parametrize("test", [at.Not(np.isnan), at.Predicate(at.Not(np.isnan))])
def test_negated_test_holds_for_each_item_of_an_array(test):
    hint = Annotated[np.ndarray, test]
    assert take(hint, [1.0, 2.0]).tolist() == [1.0, 2.0]
    assert "not isnan" in refusal(hint, [1.0, math.nan]).message


@pytest.mark.parametrize("beside", [(), (SAME,)])
@pytest.mark.parametrize(
    ("bound", "dtype", "right", "wrong"),
    [
        (Field(le=0.1), "f4", 0.1, 0.11),
        (Field(gt=0.1), "f4", 0.11, 0.1),
        (Field(ge=Decimal("0.3")), "f8", 0.3, math.nan),
        (Field(multiple_of=0.1), "f4", 0.3, 0.35),
        (Field(multiple_of=0.1), "f8", 0.3, 0.35),
        (Field(multiple_of=2), "f4", 5000002, 5000001),
        (Field(multiple_of=2), "f2", 1002, 1001),
        (Field(multiple_of=256), "u1", 0, 1),
        (Field(multiple_of=0.1), "f2", 100.1, 1.05),
        (Field(multiple_of=2.0), "i8", 10**13, 10**13 + 1),
        (Field(le=Decimal(2**53)), "i8", 2**53, 2**53 + 1),
        (Field(ge="2020-01-01"), "M8[D]", "2021-01-01", "2019-01-01"),
        (Field(multiple_of=0.1), "f4", np.float32(0.1) * 9, math.inf),
        (Field(le=30), "m8[D]", 7, 31),
        (Field(allow_inf_nan=False), "c16", 1j, complex(1, math.inf)),
    ],
)
@pytest.mark.filterwarnings("ignore:The 'generic' unit:DeprecationWarning")  # numpy's
def test_array_is_compared_in_the_type_of_its_items(beside, bound, dtype, right, wrong):
    hint = Annotated[(np.ndarray, bound, *beside)]
    assert take(hint, np.array([right], dtype)) == np.array([right], dtype)
    assert refusal(hint, np.array([right, wrong], dtype)).path == "$.x"


@pytest.mark.parametrize("array", [np.array(["1.0"]), np.array([1 + 0.3j]), np.array([1], "M8[D]")])
def test_array_of_other_items_than_numbers_is_no_multiple(array):
    assert refusal(Annotated[np.ndarray, Field(multiple_of=0.5)], array).path == "$.x"


def test_pattern_on_a_class_of_pydantic_is_refused_at_the_start():
    with pytest.raises(DefinitionError, match="pattern can't test"):
        signature_of(Annotated[SecretStr, Field(pattern="^a")])


def test_broken_pattern_is_refused_at_the_start():
    with pytest.raises(DefinitionError, match=r"\[a-"):
        signature_of(Annotated[str, StringConstraints(pattern="[a-", to_lower=True)])


@pytest.mark.parametrize(
    "hint",
    [
        Annotated[str, Meta(min_length=2), TO_PATH],
        Annotated[str, TO_PATH, Meta(min_length=2)],
        Annotated[str, Meta(pattern="^[0-9]+$"), PlainValidator(int)],
        Annotated[int, Meta(le=5), DOUBLED],
        Annotated[str, Meta(min_length=1), STRIPPED],
        Annotated[Iterable[int], AfterValidator(list), Meta(max_length=1)],
        Annotated[str | int, AfterValidator(int), Meta(le=3)],
        Annotated[str | int, AfterValidator(str), Meta(le=3)],
        Annotated[int | None, AfterValidator(lambda v: v or 9), Meta(le=3)],
        Annotated[str | None, EMPTY_IS_NONE, Meta(min_length=3)],
        Annotated[bytes, SAME, Meta(max_length=2)],
        Annotated[list[Annotated[int, Meta(ge=0)]], SAME, Meta(max_length=3)],
        Annotated[int, SAME, Meta(le=5)],
        Annotated[int, Meta(le=99), NAMED, AfterValidator(lambda v: v * 9)],
        Annotated[int, Meta(le=5), NAMED, AfterValidator(str)],
        Annotated[int, Meta(le=5), NAMED],
        Annotated[int, Meta(le=5), TEXT_UNCHECKED, AfterValidator(int)],
        Annotated[float, Meta(le=5), PlainValidator(lambda v: v * 2)],
        Annotated[str, Meta(min_length=1), PlainValidator(str), STRIPPED],
        Annotated[Iterable[int], Meta(min_length=2), SPLIT, AfterValidator(list)],
        Annotated[dt.datetime, at.Timezone(EAST), BeforeValidator(unchanged)],
        Annotated[int, Meta(le=5), WrapValidator(lambda v, h: min(h(v), 5))],
        Annotated[int, Meta(ge=100), BeforeValidator(lambda v: v // 100)],
        Annotated[int, AfterValidator(abs), NAMED, Meta(le=5)],
        Annotated[int, Meta(ge=0, le=5), WrapValidator(minus_one_if_invalid)],
        Annotated[str, Meta(min_length=1), StringConstraints(strip_whitespace=True)],
    ],
)
def test_meta_that_cannot_test_the_input_of_the_validators_is_refused_at_the_start(hint):
    with pytest.raises(DefinitionError, match="write pydantic's Field or AwareDatetime"):
        signature_of(hint)


def test_field_holds_at_its_place_among_validators():
    hint = Annotated[int, Field(ge=0, le=5), WrapValidator(minus_one_if_invalid)]
    assert [take(hint, sent) for sent in (4, "a", 9)] == [4, -1, -1]
    assert refusal(Annotated[str, Field(min_length=1), STRIPPED], " ").path == "$.x"


@pytest.mark.parametrize(
    ("hint", "sent"),
    [
        (Annotated[int, Meta(le=5), AfterValidator(lambda v: min(v, 5))], 9),
        (Annotated[str, Meta(max_length=3), AfterValidator(str.strip)], " ab "),
        (Annotated[str | None, Meta(min_length=1), EMPTY_IS_NONE], ""),
    ],
)
def test_value_that_fits_only_after_its_validator_is_refused(hint, sent):
    assert "Expected" in refusal(hint, sent).message


@dataclass(eq=False)
class Point:
    x: float


def unit_of_two(values):
    length = math.hypot(values["a"], values["b"])
    return {key: values[key] / length for key in "ab"}


class Color(enum.Enum):
    RED = "r"


@dataclass
class Stamped:
    x: int
    seen: object = field(default=None, compare=False)


def stamp_two(items):
    for item in items:
        item.seen = object()
    return items[:2]


def unit_in_32_bits(items):
    two = np.array(items[:2], dtype="f4")
    return (two / np.linalg.norm(two)).tolist()


FIRST_TWO = (Meta(max_length=2), AfterValidator(lambda items: items[:2]))


def test_large_item_does_not_hide_that_a_validator_shifts_the_small_ones():
    hint = Annotated[np.ndarray, Meta(ge=0), AfterValidator(lambda a: a + 9)]
    assert ">= 0" in str(refusal(hint, np.array([-5, 1e8], dtype="f4")))


def test_array_that_a_validator_scales_in_place_is_not_taken_for_repaired():
    hint = Annotated[np.ndarray, Meta(le=1), AfterValidator(lambda a: np.divide(a, 100, out=a))]
    assert "<= 1" in str(refusal(hint, [50.0, 60.0]))


def test_validator_that_fails_on_a_wrong_value_gives_the_constraints_message():
    hint = Annotated[int, Meta(gt=0), AfterValidator(lambda v: 1 / v)]
    assert "> 0" in str(refusal(hint, 0))


@pytest.mark.parametrize(
    "hint",
    [
        Annotated[int | None, at.Timezone(None)],
        Annotated[dt.date | None, at.Timezone(...)],
        Annotated[int, SAME, at.Timezone(None)],
        Annotated[list[int], at.Le({1})],
        Annotated[int, at.MultipleOf(0)],
        Annotated[Annotated[int, at.Predicate(bool)] | None, at.Timezone(dt.UTC)],
        Annotated[str | None, ONLY_HTTPS, SAME],
        Annotated[list[Annotated[int, Meta(ge=0)]], BeforeValidator(unchanged)],
        Annotated[Annotated[int, Meta(ge=0), SAME] | None, BeforeValidator(unchanged)],
        Annotated[list[int] | list[str], Field(gt=0)],
        Annotated[int | float, Field(pattern="a")],
        Annotated[list[float], Field(allow_inf_nan=False)],
        Annotated[str, at.MaxLen("3")],
        Annotated[str, at.MaxLen(-1)],
    ],
)
def test_constraint_for_another_type_is_refused_at_the_start(hint):
    with pytest.raises(DefinitionError, match="a constraint in the hint of 'x' can't be checked"):
        signature_of(hint)


def test_meta_on_a_models_field_is_refused():
    class Order(BaseModel):
        count: Annotated[int, Meta(ge=0)]
        note: Annotated[str, Meta(description="no limit")] = ""

    with pytest.raises(DefinitionError, match="the field count"):
        signature_of(Order)
