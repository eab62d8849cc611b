"""A refusal lists all faults of the arguments."""

import pickle
from dataclasses import dataclass
from typing import Annotated

import msgspec
import pydantic
import pytest

from snakepit import Input, errors, tool
from snakepit._calls import wire
from snakepit.testing import Harness


class Line(msgspec.Struct, forbid_unknown_fields=True):
    name: str
    count: int


class Part(pydantic.BaseModel, extra="forbid"):
    name: str
    count: int
    picture: bytes = b""


@dataclass
class Order:
    lines: list[Line]
    part: Part | None = None


def refusal(function, /, **arguments):
    with Harness(tool(function)) as h, pytest.raises(errors.InvalidArgumentsError) as caught:
        h.call(function.__name__, **arguments)
    return caught.value


def paths(error):
    return " ".join(fault.path.removeprefix("$.") for fault in error.faults)


def test_unknown_missing_and_wrong_arguments_are_listed():
    def f(width: int, height: int, name: str): ...

    e = refusal(f, x=1, hieght=2, name=3)
    assert paths(e) == "x hieght width height name"
    assert (e.path, e.message, e.ran) == ("$.x", "unexpected argument 'x' at $.x", False)
    assert "did you mean 'height'" in str(e)
    assert pickle.loads(pickle.dumps(e)).faults == e.faults  # noqa: S301


@pytest.mark.parametrize(
    ("hint", "value", "expected"),
    [
        (list[int], ["a", 1, "b"], "v[0] v[2]"),
        (tuple[int, str, int], ["a", "b", "c"], "v[0] v[2]"),
        (Line, {"count": "a", "x": 1, "y": 2}, "v.name v.count v.x v.y"),
        (Part, {"count": "a", "x": 1}, "v.name v.count v.x"),
        (Part, {"picture": "!", "count": "a"}, "v.name v.count v.picture"),
        (dict[int, int], {"0": "b", "1": "c"}, "v[...] v[...]"),
        (dict[str, list[int]], {"a": ["x", "y"], "b": ["x"]}, "v[...][0] v[...][1] v[...][0]"),
        (
            Order | None,
            {"lines": [{"name": 1}, {"count": 1}], "part": {}},
            "v.lines[0].name v.lines[0].count v.lines[1].name v.part.name v.part.count",
        ),
    ],
)
@pytest.mark.parametrize("last", [int, Part])
def test_faults_inside_a_value_are_listed(hint, value, expected, last):
    def f(v: hint, z: last): ...

    e = refusal(f, v=value, z="z")
    assert paths(e) == f"{expected} z"
    assert not e.more_faults


def test_further_keywords_are_checked_too():
    def f(a: int, **more: int): ...

    assert paths(refusal(f, a="a", b="b", c=1, d="d")) == "a b d"


def test_a_chunk_lists_its_faults():
    def f(lines: Input[Line]):
        list(lines)

    assert len(refusal(f, lines=[{}]).faults) == 2


def test_the_list_is_bounded_and_fits_a_trailer():
    def f(v: dict[str, int]): ...

    e = refusal(f, v={f"{n}{'語' * 60}": "x" for n in range(10_000)})
    assert (len(e.faults), e.more_faults) == (50, True)
    status = wire.status_trailer(e, 3)[1]
    assert len(status) < 6000
    assert wire.from_status(status).faults[:3] == e.faults[:3]


def test_validators_run_once():
    seen = []
    watched = Annotated[int, pydantic.AfterValidator(seen.append)]

    def f(a: watched, b: list[watched], c: watched): ...

    assert paths(refusal(f, a=1, b=[2, "x", 3], c=4)) == "b[1]"
    assert seen == [1, 2, 3, 4]


def test_a_broken_validator_ends_the_list():
    def f(a: int, b: Annotated[int, pydantic.AfterValidator(lambda n: 1 // n)]): ...

    e = refusal(f, a="x", b=0)
    assert (paths(e), e.more_faults) == ("a", True)
