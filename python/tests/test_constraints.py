"""What Annotated adds to a type is checked, and shown in the schema."""

import dataclasses
import datetime as dt
from collections.abc import Iterable
from decimal import Decimal
from pathlib import PurePosixPath
from typing import Annotated, Any, NotRequired, TypedDict

import annotated_types as at
import msgspec
import numpy as np
import pydantic
import pytest

from hinted import refusal, schema_of, signature_of, take
from snakepit import DefinitionError


@pytest.mark.parametrize(
    ("hint", "good", "bad", "schema"),
    [
        (Annotated[int, pydantic.Field(gt=0)], 5, -5, {"exclusiveMinimum": 0}),
        (Annotated[int, at.Gt(0)], 5, 0, {"exclusiveMinimum": 0}),
        (Annotated[int, at.Ge(0)], 0, -1, {"minimum": 0}),
        (Annotated[float, at.Lt(1)], 0.5, 1.0, {"exclusiveMaximum": 1}),
        (Annotated[float, at.Le(1)], 1.0, 1.5, {"maximum": 1}),
        (Annotated[int, at.Interval(ge=1, lt=3)], 2, 3, {"minimum": 1, "exclusiveMaximum": 3}),
        (Annotated[int, at.MultipleOf(3)], 9, 10, {"multipleOf": 3}),
        (Annotated[float, at.MultipleOf(0.1)], 0.3, 0.35, {"multipleOf": 0.1}),
        (Annotated[str, at.MinLen(2)], "ab", "a", {"minLength": 2}),
        (Annotated[list[int], at.Len(1, 2)], [1], [1, 2, 3], {"minItems": 1, "maxItems": 2}),
        (Annotated[dict[str, int], at.MaxLen(0)], {}, {"a": 1}, {"maxProperties": 0}),
        (Annotated[str, pydantic.Field(pattern="^a")], "ab", "ba", {"pattern": "^a"}),
        (Annotated[str, pydantic.StringConstraints(max_length=1)], "a", "ab", {"maxLength": 1}),
        (pydantic.PositiveInt, 1, 0, {"exclusiveMinimum": 0}),
        (Annotated[str, at.Predicate(str.islower)], "a", "A", {}),
        (at.LowerCase[str], "a", "A", {}),
        (Annotated[int, at.Predicate(lambda v: v % 2)], 1, 2, {}),
        (
            Annotated[dt.datetime, at.Timezone(None)],
            "2024-01-01T00:00:00",
            "2024-01-01T00:00:00Z",
            {},
        ),
        (Annotated[dt.timedelta, at.Gt(dt.timedelta())], 1, -1, {}),
        (Annotated[Decimal, at.Gt(0)], "1.5", "-1.5", {"exclusiveMinimum": 0}),
        (Annotated[int | None, at.Gt(0)], None, 0, {"exclusiveMinimum": 0}),
        (Annotated[int, at.Gt(0)] | None, None, 0, {}),
        (Annotated[np.ndarray, at.MinLen(2)], [1, 2], [1], {}),
        (Annotated[np.ndarray, at.Gt(0)], [1, 2], [1, 0], {}),
        (Annotated[Iterable[int], at.MaxLen(1)], [1], [1, 2], {}),
        (Annotated[list[int] | None, at.MaxLen(1)], [1], [1, 2], {}),
    ],
)
def test_constraint_is_checked_and_shown(
    hint: Any, good: object, bad: object, schema: dict[str, object]
) -> None:
    take(hint, good)
    assert refusal(hint, bad).path == "$.x"
    assert schema.items() <= schema_of(hint).items()


@pytest.mark.parametrize(
    ("kind", "constraint", "good", "bad"),
    [
        (set[str], at.Predicate(lambda s: s <= {"r", "w"}), ["r"], ["admin"]),
        (set[str], at.Le({"r", "w"}), ["r"], ["admin"]),
        (dict[str, int], at.Predicate(lambda d: d["a"] > 0), {"a": 1}, {"a": -1}),
        (str, at.Predicate(lambda s: {"a": 1, "b": 0}.get(s) > 0), "a", "b"),
        (Decimal, pydantic.Field(multiple_of=0.01), "1.01", "1.005"),
        (Decimal, pydantic.Field(multiple_of=0.01), "1.01", "1000000000000000000000000000.005"),
        (Decimal, pydantic.Field(ge=0), "1", "NaN"),
        (dt.datetime, at.Gt("2020-01-01"), "2021-01-01T00:00:00", "2019-01-01T00:00:00"),
        (Decimal, pydantic.Field(ge=0.1), "0.1", "0.09"),
        (Decimal, pydantic.Field(ge="0.01"), "0.01", "-5"),
        (float, at.MultipleOf(Decimal("0.5")), 1.5, 1.25),
        (dt.timedelta, pydantic.Field(le=60), 60, 500),
        (dt.date, pydantic.Field(gt="2020-01-01"), "2020-01-02", "2019-01-01"),
        (dt.datetime, at.Ge(dt.date(2020, 1, 1)), "2020-01-01T00:00:00Z", "2019-01-01T00:00:00"),
    ],
)
def test_constraint_that_fails_for_a_sample_or_is_written_in_another_type_holds(
    kind: Any, constraint: Any, good: object, bad: object, caplog: pytest.LogCaptureFixture
) -> None:
    first = pydantic.AfterValidator(lambda value: value)
    for hint in (
        Annotated[kind, constraint],
        Annotated[kind | None, constraint],
        Annotated[kind, first, constraint],
    ):
        take(hint, good)
        assert refusal(hint, bad).path == "$.x"
    assert not caplog.text


def test_value_for_which_a_predicate_raises_is_refused_also_if_it_may_be_none() -> None:
    hint = Annotated[dict[str, int] | None, at.Predicate(lambda d: d["a"] > 0)]
    assert take(hint, None) is None
    assert refusal(hint, {}).path == "$.x"


@pytest.mark.parametrize("constraint", [at.MaxLen(2), pydantic.Field(pattern="csv$")])
@pytest.mark.parametrize("kind", [PurePosixPath, PurePosixPath | None])
def test_constraint_that_cannot_test_a_value_is_refused(kind: Any, constraint: Any) -> None:
    with pytest.raises(DefinitionError, match="tool 'f': a constraint in the hint of 'x'"):
        signature_of(Annotated[kind, constraint])
    # Behind a validator it shows only with a value.
    assert refusal(Annotated[kind, pydantic.AfterValidator(lambda v: v), constraint], "abc")


def test_constraint_is_checked_wherever_it_stands() -> None:
    positive = Annotated[int, at.Gt(0)]

    @dataclasses.dataclass
    class Box:
        width: positive

    class Size(TypedDict):
        width: NotRequired[positive]

    assert refusal(list[positive], [1, -5]).path == "$.x[1]"
    assert refusal(dict[str, positive], {"a": -5}).path == "$.x[...]"
    assert refusal(tuple[int, positive], [-1, -5]).path == "$.x[1]"
    assert refusal(list[Box], [{"width": -5}]).path == "$.x[0].width"
    assert refusal(Size, {"width": -5}).path == "$.x.width"
    assert refusal(positive | str, -5).path == "$.x"


def test_value_that_pydantic_changes_arrives_changed() -> None:
    assert take(Annotated[str, pydantic.StringConstraints(to_upper=True)], "a") == "A"
    assert take(Annotated[int, pydantic.AfterValidator(lambda v: v + 1)], 1) == 2
    assert take(Annotated[int, pydantic.BeforeValidator(len)], "abc") == 3
    assert take(pydantic.Json[list[int]], "[1]") == [1]
    assert "valid integer" in str(refusal(Annotated[int, pydantic.Field(strict=True)], "1"))


class Odd(at.BaseMetadata):
    """A constraint that the SDK doesn't know."""


@pytest.mark.parametrize(
    ("hint", "why"),
    [
        (Annotated[int, Odd()], "Odd can't be checked"),
        (Annotated[int, at.MinLen(2)], r"has no len\(\)"),
        (Annotated[int, at.Predicate(str.islower)], "doesn't apply to a 'int'"),
        (Annotated[float, pydantic.Field(decimal_places=1)], "decimal_places can't test"),
        (Annotated[str, at.Gt(2)], "not supported between"),
    ],
)
def test_constraint_that_cannot_be_checked_is_refused(hint: Any, why: str) -> None:
    with pytest.raises(DefinitionError, match=f"tool 'f'.*the hint of 'x' can't be checked.*{why}"):
        signature_of(hint)


def test_constraint_for_what_a_validator_makes_is_not_said_to_be_ignored() -> None:
    hint = Annotated[str, pydantic.AfterValidator(int), at.Gt(0)]
    assert "greater than 0" in refusal(hint, "0").message
    assert not signature_of(hint).ignored


@pytest.mark.parametrize("kind", [pydantic.AnyUrl, pydantic.HttpUrl])
def test_constraints_of_a_url_hold(kind: Any) -> None:
    hint = Annotated[kind, pydantic.UrlConstraints(allowed_schemes=["https"])]
    assert take(hint, "https://example.com").scheme == "https"
    assert "scheme" in refusal(hint, "http://example.com").message


def test_union_that_crashes_msgspec_is_kept_from_it() -> None:
    hint = tuple[int, int] | Annotated[int, msgspec.Meta(ge=0)]
    signature = signature_of(list[hint])
    for _ in range(2000):
        assert signature.bind({"x": [[1, 2], 3]})[1] == {"x": [(1, 2), 3]}
    assert refusal(hint, -1).path == "$.x"
