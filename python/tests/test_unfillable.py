"""Hints that no value fits, and parts of hints that can't be checked, don't stop an adapter."""

import dataclasses
import datetime as dt
import json
import socket
from collections.abc import Callable, Hashable, Sequence
from typing import Annotated, Any, SupportsInt

import annotated_types as at
import msgspec
import numpy as np
import pydantic
import pytest

from hinted import refusal, schema_of, signature_of, take
from snakepit import Adapter, DefinitionError, Input, errors, tool
from snakepit.testing import Harness


class Tools(Adapter):
    @tool
    def add(self, a: int, b: int) -> int:
        return a + b

    @tool
    def apply(self, f: Callable[[int], int], n: int) -> int:
        return f(n)

    @tool(batch=2)
    def peers(self, sock: list[socket.socket]) -> list[str]:
        return [s.getpeername() for s in sock]

    @tool
    def count(self, sockets: Input[socket.socket]) -> int:
        return len(list(sockets))


def test_other_tools_work_and_the_log_names_the_one_that_cannot(
    caplog: pytest.LogCaptureFixture,
) -> None:
    with Harness(Tools) as tools:
        assert tools.call("add", a=1, b=2) == 3
    named = sorted(record.getMessage().partition(":")[0] for record in caplog.records)
    assert named == ["tool 'apply' can't be called", "tool 'peers' can't be called"]
    assert {record.levelname for record in caplog.records} == {"ERROR"}


@pytest.mark.parametrize(
    ("name", "given", "path"),
    [
        ("apply", {"f": "abs", "n": 1}, "$.f"),
        ("apply", {}, "$.f"),
        ("peers", {"sock": 1}, "$.sock"),
    ],
)
def test_call_says_why_the_tool_cannot_run(name: str, given: dict[str, Any], path: str) -> None:
    with Harness(Tools) as tools, pytest.raises(errors.InvalidArgumentsError) as caught:
        tools.call(name, **given)
    assert caught.value.message.startswith(f"{name} can't be called: its parameter")
    assert (caught.value.path, caught.value.may_have_run) == (path, False)


def test_schema_says_it_only_of_a_tool_that_cannot_be_called() -> None:
    comment = json.loads(signature_of(socket.socket).input_schema)["$comment"]
    assert comment.startswith("can't be called: its parameter 'x'")
    assert "$comment" not in signature_of(socket.socket, default=None).input_schema
    assert "$comment" not in signature_of(list[socket.socket]).input_schema


@dataclasses.dataclass
class Order:
    count: Annotated[int, at.Len(3)]
    sockets: list[socket.socket]


@pytest.mark.parametrize(
    ("hint", "sent", "got"),
    [
        (list[socket.socket], [], []),
        (Sequence[socket.socket], [], []),
        (tuple[socket.socket, ...], [], ()),
        (dict[str, socket.socket], {}, {}),
        (socket.socket | None, None, None),
        (any, "a", "a"),
        (np.array, [1], [1]),
    ],
)
def test_hint_takes_the_values_that_can_fit(hint: Any, sent: object, got: object) -> None:
    assert take(hint, sent) == got


def test_item_that_cannot_travel_is_refused_with_its_path() -> None:
    assert refusal(list[socket.socket], [1]).path == "$.x[0]"


@pytest.mark.parametrize(
    "hint",
    [
        Annotated[int, at.Len(3), at.Gt(0)],
        Annotated[int, pydantic.Field(discriminator="a")],
        Annotated[dt.time, at.Len(3)],
        at.IsNotNan[list[float]],
        Annotated[str | None, at.Gt(0)],
        Order,
    ],
)
def test_constraint_that_no_value_can_meet_is_refused_at_the_start(hint: Any) -> None:
    with pytest.raises(DefinitionError, match="can't be checked"):
        signature_of(hint)


@pytest.mark.parametrize("kind", [Hashable, SupportsInt, object, Any])
def test_length_holds_for_a_type_whose_values_may_have_one(kind: Any) -> None:
    assert "of length <= 2" in refusal(Annotated[kind, at.MaxLen(2)], 12345).message


def doubled_up_to_10(value: Any) -> Any:
    if value == 50:
        raise ValueError("over 10")
    return value * 2


@pytest.mark.parametrize("validator", [pydantic.AfterValidator, pydantic.BeforeValidator])
@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(
    "field", [{"max_length": 3}, {"pattern": "a"}, {"discriminator": "a"}, {"union_mode": "smart"}]
)
def test_constraint_beside_a_validator_is_never_skipped(
    field: dict[str, Any], order: int, validator: Any
) -> None:
    metadata = [pydantic.Field(gt=0, **field), validator(doubled_up_to_10)][::order]
    with pytest.raises((DefinitionError, errors.InvalidArgumentsError), match="constraint"):
        take(Annotated[(int, *metadata)], 4)


def test_validator_of_a_union_runs_for_the_type_that_a_bound_is_not_for() -> None:
    hint = Annotated[int | str, pydantic.Field(gt=0), pydantic.AfterValidator(doubled_up_to_10)]
    assert take(hint, "a") == "aa"
    assert "greater than 0" in refusal(hint, 0).message


def test_length_beside_a_validator_holds_for_a_type_whose_values_may_have_one() -> None:
    hint = Annotated[Hashable, at.MaxLen(2), pydantic.AfterValidator(doubled_up_to_10)]
    assert take(hint, "a") == "aa"
    assert "max_length" in refusal(hint, 12345).message


def unchanged(value: Any) -> Any:
    return value


@pytest.mark.parametrize(
    "beside",
    [pydantic.Field(pattern="(?=a)"), pydantic.StringConstraints(to_lower=True)],
)
@pytest.mark.parametrize("order", [1, -1])
def test_meta_holds_beside_what_only_pydantic_knows(beside: Any, order: int) -> None:
    hint = Annotated[(str, *[msgspec.Meta(max_length=3), beside][::order])]
    assert take(hint, "aaa") == "aaa"
    assert "length <= 3" in refusal(hint, "aaaa").message


def test_meta_tests_the_input_of_an_after_validator() -> None:
    hint = Annotated[str, msgspec.Meta(pattern="^[0-9]+$"), pydantic.AfterValidator(int)]
    assert take(hint, "12") == 12
    assert "matching regex" in refusal(hint, "-1").message


@pytest.mark.parametrize(
    "parts",
    [
        (pydantic.AfterValidator(unchanged), msgspec.Meta(max_length=3)),
        (pydantic.BeforeValidator(unchanged), msgspec.Meta(max_length=3)),
        (pydantic.PlainValidator(unchanged), msgspec.Meta(max_length=3)),
        (msgspec.Meta(max_length=3), pydantic.BeforeValidator(unchanged)),
        (msgspec.Meta(max_length=3), pydantic.PlainValidator(unchanged)),
        (msgspec.Meta(max_length=3), pydantic.EncodedBytes(encoder=pydantic.Base64Encoder)),
        (msgspec.Meta(max_length=3), pydantic.SkipValidation()),
    ],
)
def test_meta_in_another_place_among_validators_is_an_error_at_the_start(parts: Any) -> None:
    with pytest.raises(DefinitionError, match="write pydantic's Field"):
        signature_of(Annotated[(bytes, *parts)])


def test_meta_changes_nothing_about_pydantics_constraints() -> None:
    name = Annotated[str, msgspec.Meta(max_length=9), pydantic.Field(min_length=1, pattern="^a*$")]
    assert take(name, "a") == "a"
    assert all(refusal(name, wrong) for wrong in ("", "b", "a" * 10))
    small = Annotated[int, msgspec.Meta(ge=0), pydantic.Field(strict=True, lt=9)]
    assert schema_of(small)["exclusiveMaximum"] == 9


@pytest.mark.parametrize("kind", [dt.datetime, dt.datetime | None])
@pytest.mark.parametrize(
    "beside", [(), (pydantic.BeforeValidator(unchanged),), (pydantic.AfterValidator(unchanged),)]
)
@pytest.mark.parametrize(("zone", "end"), [(dt.UTC, ""), (None, "Z")])
def test_times_of_which_one_has_no_zone_are_compared_by_their_clocks(
    kind: Any, beside: Any, zone: Any, end: str
) -> None:
    hint = Annotated[(kind, *beside, pydantic.Field(gt=dt.datetime(2030, 1, 1, tzinfo=zone)))]
    assert take(hint, f"2031-01-01T00:00:00{end}").year == 2031
    assert refusal(hint, f"1999-01-01T00:00:00{end}").path == "$.x"


@pytest.mark.parametrize("kind", [int, int | None])
def test_value_of_another_type_does_not_pass_a_bound_behind_a_plain_validator(kind: Any) -> None:
    hint = Annotated[kind, pydantic.PlainValidator(unchanged), pydantic.Field(gt=10)]
    assert take(hint, 11) == 11
    assert "'gt'" in refusal(hint, "5").message


@pytest.mark.parametrize("beside", [pydantic.AfterValidator, pydantic.BeforeValidator])
@pytest.mark.parametrize("field", [{"pattern": "a"}, {"ge": 0}])
def test_abstract_container_is_refused_by_a_constraint_that_is_not_for_it(
    beside: Any, field: Any
) -> None:
    hint = Annotated[Sequence[int], pydantic.Field(max_length=2, **field), beside(unchanged)]
    assert "apply constraint" in refusal(hint, [1]).message


def test_validator_that_pydantic_refuses_is_an_error_at_the_start() -> None:
    with pytest.raises(DefinitionError, match="the hint of 'x'"):
        signature_of(Annotated[int, pydantic.AfterValidator(lambda: None)])
