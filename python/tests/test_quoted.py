"""A quoted number gives a tool what the plain number gives. host/assembly tests it with Go's."""

import dataclasses
import decimal
import ipaddress
import warnings
from typing import Annotated, Any, Literal, TypedDict

import annotated_types as at
import msgspec
import numpy as np
import numpy.typing as npt
import pydantic
import pytest

from hinted import signature_of
from snakepit import _values, errors
from snakepit._tools import check as _check
from snakepit._tools import reading
from snakepit._tools.signature import Signature

FIVE = msgspec.Raw(b"\xdb\x00\x00\x00\x015")
runs: list[str] = []


@pytest.fixture(autouse=True)
def _no_runs() -> None:
    runs.clear()


def bind(signature: Signature, **sent: Any) -> dict[str, Any]:
    payload = msgspec.msgpack.encode(sent)
    return signature.bind(_values.decode(payload), payload)[1]


class Scaled(pydantic.BaseModel):
    n: list[int]
    id: int = 0

    @pydantic.model_validator(mode="before")
    @classmethod
    def scale(cls, data: Any) -> Any:
        runs.append("scale")
        data["n"][0] *= 100
        return data


@dataclasses.dataclass
class Marked:
    n: Any
    id: int = 0

    def __post_init__(self) -> None:
        runs.append("mark")
        self.n.append(0)


def noted(value: Any) -> Any:
    runs.append(repr(value))
    return value


@pytest.mark.parametrize("kind", [Scaled, Marked, Scaled | None, Marked | str])
def test_user_code_runs_once_beside_and_around_a_quoted_number(kind: Any) -> None:
    def f(m: kind, number: int) -> None: ...

    signature = reading.read("f", f)
    plain = bind(signature, m={"n": [2], "id": 5}, number=5)
    for inner, outer in [(5, FIVE), (FIVE, 5), (FIVE, FIVE)]:
        runs.clear()
        assert bind(signature, m={"n": [2], "id": inner}, number=outer) == plain
        assert len(runs) == 1


@pytest.mark.parametrize("check", [pydantic.AfterValidator, at.Predicate])
def test_validator_of_a_number_sees_the_number_once(check: Any) -> None:
    signature = signature_of(Annotated[int, check(noted)] | None)
    assert bind(signature, x=FIVE) == {"x": 5}
    assert runs == ["5"]


Parsed = Annotated[int, pydantic.BeforeValidator(lambda text: int(text, 10))]


class ParsesItsField(pydantic.BaseModel):
    id: int

    @pydantic.field_validator("id", mode="before")
    @classmethod
    def parse(cls, text: Any) -> Any:
        return text.strip()


class ParsesItsInput(pydantic.BaseModel):
    id: int

    @pydantic.model_validator(mode="before")
    @classmethod
    def parse(cls, data: Any) -> Any:
        return {"id": data["id"].strip()}


class HasAParsedField(pydantic.BaseModel):
    id: Parsed


class StrictAndParses(ParsesItsInput, strict=True):
    @pydantic.model_validator(mode="before")
    @classmethod
    def parse(cls, data: Any) -> Any:
        return {"id": int(data["id"], 10)}


class ParsesInItsInit(pydantic.BaseModel):
    id: int

    def __init__(self, **data: Any) -> None:
        super().__init__(id=int(data["id"], 10))


with warnings.catch_warnings(action="ignore"):

    class ParsesItsFieldAsFormerly(pydantic.BaseModel):
        id: int

        @pydantic.validator("id", pre=True)
        def parse(cls, text: Any) -> Any:  # noqa: N805
            return text.strip()

    class ParsesItsInputAsFormerly(pydantic.BaseModel):
        id: int

        @pydantic.root_validator(pre=True)
        def parse(cls, data: Any) -> Any:  # noqa: N805
            return {"id": data["id"].strip()}


class ParsesItsRoot(pydantic.RootModel[int]):
    @pydantic.model_validator(mode="before")
    @classmethod
    def parse(cls, text: Any) -> Any:
        return text.strip()


@pytest.mark.parametrize(
    "model", [ParsesItsRoot, pydantic.RootModel[Parsed], pydantic.RootModel[pydantic.Json[int]]]
)
def test_root_models_validator_that_runs_first_gets_the_text(model: Any) -> None:
    assert bind(signature_of(model), x=FIVE)["x"].root == 5


@pytest.mark.parametrize("kind", [pydantic.StrictInt, Literal[5, 6]])
def test_text_that_is_passed_on_and_refused_is_followed_by_the_number(kind: Any) -> None:
    model = pydantic.create_model("Exact", __base__=Scaled, id=(kind, ...))
    got = bind(signature_of(model), x={"n": [2], "id": FIVE})["x"]
    assert (got.n, got.id) == ([200], 5)
    listed = Annotated[list[kind], pydantic.BeforeValidator(noted)]
    assert bind(signature_of(listed), x=[FIVE]) == {"x": [5]}


def test_parsed_text_that_is_beyond_a_bound_is_not_followed_by_the_number() -> None:
    cents = pydantic.BeforeValidator(lambda v: int(v) * 100 if isinstance(v, str) else v)
    price = Annotated[int, cents, pydantic.Field(le=100)]
    for hint in price, price | None, price | list[int]:
        with pytest.raises(errors.InvalidArgumentsError, match=r"\$\.x"):
            bind(signature_of(hint), x=FIVE)


def test_quoted_numbers_fill_further_arguments() -> None:
    def plain(a: int, **more: int) -> None: ...
    def checked(a: int, **more: Marked) -> None: ...

    assert bind(reading.read("f", plain), a=FIVE, b=FIVE) == {"a": 5, "b": 5}
    got = bind(reading.read("f", checked), a=FIVE, b={"n": [], "id": FIVE})
    assert (got["a"], got["b"].id, runs) == (5, 5, ["mark"])


@pytest.mark.parametrize("hint", [Parsed, Parsed | None])
def test_validator_that_runs_first_gets_the_text(hint: Any) -> None:
    assert bind(signature_of(hint), x=FIVE) == {"x": 5}


@pytest.mark.parametrize(
    "model",
    [
        ParsesItsField,
        ParsesItsInput,
        HasAParsedField,
        StrictAndParses,
        ParsesInItsInit,
        ParsesItsFieldAsFormerly,
        ParsesItsInputAsFormerly,
    ],
)
def test_models_validator_that_runs_first_gets_the_text(model: Any) -> None:
    assert bind(signature_of(model), x={"id": FIVE})["x"].id == 5


def test_text_that_a_validator_passes_on_becomes_the_number() -> None:
    assert bind(signature_of(Annotated[int, pydantic.BeforeValidator(noted)]), x=FIVE) == {"x": 5}
    assert runs == ["'5'"]


def test_user_code_runs_once_for_a_chunk() -> None:
    payload = msgspec.msgpack.encode({"n": [2], "id": FIVE})
    got = _check.check(_values.decode(payload), signature_of(Scaled).checkers["x"], "$", payload)
    assert (got.n, got.id, runs) == ([200], 5, ["scale"])


@dataclasses.dataclass
class Row:
    id: int
    code: str
    raw: Any


class Typed(TypedDict):
    id: int
    code: str


class Other(TypedDict):
    id: str
    missing: int


class Model(pydantic.BaseModel, strict=True):
    key: int = pydantic.Field(alias="id")
    code: str


class HasJSON(pydantic.BaseModel):
    id: pydantic.Json[int]


ROW = {"id": FIVE, "code": FIVE, "raw": FIVE}


@pytest.mark.parametrize(
    ("hint", "sent", "got"),
    [
        (int, FIVE, 5),
        (str, FIVE, "5"),
        (Any, FIVE, "5"),
        (int | str, FIVE, "5"),
        (int | None, FIVE, 5),
        (Literal[5], FIVE, 5),
        (decimal.Decimal, FIVE, decimal.Decimal(5)),
        (ipaddress.IPv4Address | int, FIVE, 5),
        (pydantic.Json[int], FIVE, 5),
        (HasJSON, ROW, HasJSON(id="5")),
        (Row, ROW, Row(5, "5", "5")),
        (list[Row] | Row, ROW, Row(5, "5", "5")),
        (list[Row], [ROW], [Row(5, "5", "5")]),
        (Other | Typed, {"id": FIVE, "code": FIVE}, {"id": 5, "code": "5"}),
        (Model | None, ROW, Model(id=5, code="5")),
        (tuple[int, str], [FIVE, FIVE], (5, "5")),
        (npt.NDArray[np.int64], [FIVE], np.array([5])),
    ],
)
def test_hint_decides_between_text_and_number(hint: Any, sent: Any, got: Any) -> None:
    assert repr(bind(signature_of(hint), x=sent)["x"]) == repr(got)


def test_other_text_is_no_number() -> None:
    with pytest.raises(errors.InvalidArgumentsError, match=r"\$\.x\.id"):
        bind(signature_of(Row), x=ROW | {"id": "55"})
