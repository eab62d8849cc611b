"""What input schemas say about parameters."""

import dataclasses
import datetime as dt
import enum
import ipaddress
import json
import pathlib
from collections.abc import Callable
from typing import Annotated, Any, Literal

import msgspec
import numpy as np
import numpy.typing as npt
import pydantic
import pytest
from typing_extensions import Doc

from hinted import schema_of, signature_of
from snakepit import tool
from snakepit._adapter import collect


class Level(enum.IntEnum):
    LOW = 1


@dataclasses.dataclass
class Job:
    """Some work.

    Attributes:
        after: what comes first.
    """

    name: str
    after: "list[Job]" = dataclasses.field(default_factory=list)


class Line(pydantic.BaseModel):
    price: Annotated[float, pydantic.Field(gt=0)] = 1.0


@dataclasses.dataclass
class Order:
    lines: list[Line]


def google(x: int) -> None:
    """Counts.

    Args:
        x: how many
            there are: many.
        y (int): something else.

    Returns:
        x: nothing.
    """


def numpydoc(x: int) -> None:
    """Counts.

    Parameters
    ----------
    x, z : int
        how many
        there are: many.
    y
        something else.

    Returns
    -------
    x : int
        nothing
    """


def sphinx(x: int) -> None:
    """Counts.

    :param int x: how many
        there are: many.
    :param y: something else.
    :returns: nothing.
    """


@pytest.mark.parametrize("function", [google, numpydoc, sphinx])
def test_description_comes_from_the_docstring(function: Callable[..., Any]) -> None:
    found = collect(tool(function)).tools[function.__name__]
    schema = json.loads(found.signature.input_schema)["properties"]
    assert schema == {"x": {"type": "integer", "description": "how many there are: many."}}
    assert "how many" in found.description


@pytest.mark.parametrize(
    "said",
    [
        "a text",
        Doc("a text"),
        pydantic.Field(description="a text"),
        msgspec.Meta(description="a text"),
    ],
)
def test_description_in_the_hint_goes_before_the_docstrings(said: object) -> None:
    schema = schema_of(Annotated[int, said], doc="F.\n\nArgs:\n    x: another text.")
    assert schema == {"type": "integer", "description": "a text"}


@pytest.mark.parametrize(
    ("hint", "default", "shown"),
    [
        (dt.date, dt.date(2024, 2, 29), "2024-02-29"),
        (pathlib.Path, pathlib.Path("a"), "a"),
        (list[int], [1, 2], [1, 2]),
        (float, float("inf"), "Infinity"),
        (Level, Level.LOW, 1),
    ],
)
def test_default_is_shown_as_json_has_it(hint: Any, default: object, shown: object) -> None:
    assert schema_of(hint, default=default)["default"] == shown


def test_default_that_json_has_not_or_that_is_long_is_left_out() -> None:
    for default in (object(), "a" * 5000, lambda: None):
        assert "default" not in schema_of(Any, default=default)


@pytest.mark.parametrize(
    ("hint", "schema"),
    [
        (dt.datetime, {"type": "string", "format": "date-time"}),
        (dt.date, {"type": "string", "format": "date"}),
        (dict[dt.date, int], {"propertyNames": {"format": "date"}}),
        (ipaddress.IPv4Address, {"type": "string", "format": "ipv4"}),
        (pathlib.Path, {"type": "string"}),
        (
            npt.NDArray[np.float64],
            {"type": "array", "description": "numpy.ndarray of float64", "x-dtype": "float64"},
        ),
        (
            np.ndarray[tuple[int, int], np.dtype[np.uint8]],
            {
                "type": "array",
                "description": "numpy.ndarray of uint8",
                "x-dtype": "uint8",
                "x-rank": 2,
            },
        ),
        (set[int], {"type": "array", "items": {"type": "integer"}, "uniqueItems": True}),
        (str | None, {"anyOf": [{"type": "string"}, {"type": "null"}]}),
    ],
)
def test_schema_says_what_it_knows(hint: Any, schema: dict[str, object]) -> None:
    assert schema.items() <= schema_of(hint).items()


def test_schema_of_a_class_that_refers_to_itself_ends() -> None:
    schema = json.loads(signature_of(Job).input_schema)
    assert schema["$defs"]["Job"]["properties"]["after"] == {
        "description": "what comes first.",
        "type": "array",
        "items": {"$ref": "#/$defs/Job"},
        "default": [],
    }


def test_schema_has_the_models_of_pydantic_among_its_definitions() -> None:
    schema = json.loads(signature_of(Order).input_schema)
    assert schema["$defs"]["Order"]["properties"]["lines"]["items"]["properties"]["price"] == {
        "default": 1.0,
        "exclusiveMinimum": 0,
        "title": "Price",
        "type": "number",
    }


class Size(enum.Enum):
    SMALL = "small"
    MEDIUM = "medium"
    LARGE = "large"


@pytest.mark.parametrize("hint", [Size, Literal["small", "medium", "large"]])
def test_choices_keep_their_declared_order(hint: object) -> None:
    assert schema_of(hint)["enum"] == ["small", "medium", "large"]
