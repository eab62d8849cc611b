"""What callers may send for each type hint, and which hints are refused at the start."""

import array
import collections
import collections.abc
import dataclasses
import datetime as dt
import enum
import fractions
import ipaddress
import logging
import os
import pathlib
import re
import socket
import time
import zoneinfo
from collections.abc import Callable, Iterable, Iterator
from typing import (
    IO,
    Annotated,
    Any,
    Generic,
    Literal,
    NamedTuple,
    Protocol,
    SupportsInt,
    TypeVar,
)

import attrs
import msgspec
import numpy as np
import pandas as pd
import pydantic
import pytest
from typing_extensions import TypeAliasType

from hinted import refusal, signature_of, take
from snakepit import DefinitionError, errors, tool
from snakepit._adapter import collect

T = TypeVar("T")


class Point(NamedTuple):
    x: int
    y: float = 0.5


@dataclasses.dataclass
class Job:
    path: pathlib.Path
    after: "list[Job]" = dataclasses.field(default_factory=list)


JOB = Job(pathlib.Path("a"), [Job(pathlib.Path("b"))])


@attrs.define
class Grid:
    cells: np.ndarray
    name: str = attrs.field(default="", validator=attrs.validators.max_len(3))


class Camel(msgspec.Struct, rename="camel", forbid_unknown_fields=True):
    some_path: pathlib.Path


@dataclasses.dataclass
class Pair(Generic[T]):
    both: tuple[T, T]


class IntPair(Pair[int]):
    pass


class Colour(enum.Enum):
    RED = (255, 0, 0)
    HALF = 0.5


class Level(enum.IntEnum):
    LOW = 1


class Name(str):
    __slots__ = ()


class Version:
    def __init__(self, text: str) -> None:
        self.parts = text.split(".")

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Version) and self.parts == other.parts

    __hash__ = None  # type: ignore[assignment]


Json = TypeAliasType("Json", "dict[str, Json] | list[Json] | int | None")


@pytest.mark.parametrize(
    ("hint", "sent", "made"),
    [
        (int, 21.0, 21),
        (list[int], [1.0, np.int8(2)], [1, 2]),
        (float, np.float32(0.5), 0.5),
        (dt.datetime, "2024-02-29 12:30", dt.datetime(2024, 2, 29, 12, 30)),
        (dt.time, "12:30", dt.time(12, 30)),
        (pathlib.Path, "a/b", pathlib.Path("a/b")),
        (pathlib.PurePosixPath, "a", pathlib.PurePosixPath("a")),
        (os.PathLike[str], "a", pathlib.Path("a")),
        (str | pathlib.Path, "a", "a"),
        (ipaddress.IPv4Address, "127.0.0.1", ipaddress.IPv4Address("127.0.0.1")),
        (ipaddress.IPv6Network, "::/8", ipaddress.IPv6Network("::/8")),
        (zoneinfo.ZoneInfo, "Europe/Berlin", zoneinfo.ZoneInfo("Europe/Berlin")),
        (re.Pattern[str], "a+", re.compile("a+")),
        (fractions.Fraction, "1/3", fractions.Fraction(1, 3)),
        (fractions.Fraction, 0.5, fractions.Fraction(1, 2)),
        (Version, "1.2", Version("1.2")),
        (Name, "n", Name("n")),
        (np.float64, 1, np.float64(1)),
        (np.int32, 3.0, np.int32(3)),
        (collections.deque[int], [1], collections.deque([1])),
        (collections.OrderedDict[str, int], {"a": 1}, collections.OrderedDict(a=1)),
        (collections.Counter[str], {"a": 2}, collections.Counter("aa")),
        (range, [1, 3, 5], range(1, 6, 2)),
        (array.array, [1, 2], array.array("q", [1, 2])),
        (Iterable[int], (1.0,), (1,)),
        (collections.abc.Mapping[str, int], {"a": 1.0}, {"a": 1}),
        (Point, {"x": 1}, Point(1)),
        (Point, [1, 2], Point(1, 2.0)),
        (Colour, [255, 0, 0], Colour.RED),
        (Colour, 0.5, Colour.HALF),
        (Level, 1.0, Level.LOW),
        (Literal["a", 1], 1.0, 1),
        (
            Job,
            {"path": "a", "after": [{"path": "b"}]},
            Job(pathlib.Path("a"), [Job(pathlib.Path("b"))]),
        ),
        (Camel, {"somePath": "a"}, Camel(pathlib.Path("a"))),
        (Pair[int], {"both": [1.0, 2]}, Pair((1, 2))),
        (Json, {"a": [1.0, None]}, {"a": [1, None]}),
        (SupportsInt, 5, 5),
        (collections.abc.Hashable, "a", "a"),
        (pd.Timestamp, "2024-01-01T00:00:00", pd.Timestamp(2024, 1, 1)),
        (socket.socket | None, None, None),
    ],
)
def test_value_becomes_what_the_hint_asks_for(hint: Any, sent: object, made: object) -> None:
    got = take(hint, sent)
    assert got == made
    assert type(got) is type(made)


@dataclasses.dataclass
class Target:
    place: str | pathlib.Path | None
    size: int = 1

    def __post_init__(self) -> None:
        if self.size < 0:
            raise ValueError("the size is negative")


@attrs.define
class Hidden:
    _place: int | pathlib.Path


def test_class_that_msgspec_does_not_know_is_made_by_its_constructor() -> None:
    assert take(Target, {"place": "a"}) == Target("a")
    assert take(Hidden, {"_place": "a"}) == Hidden(pathlib.Path("a"))
    assert "the size is negative at $.x" in str(refusal(Target, {"place": None, "size": -1}))


def test_hint_inside_a_class_that_cannot_be_resolved_is_named() -> None:
    @dataclasses.dataclass
    class Outer:
        inner: "Missing"  # type: ignore[name-defined]  # noqa: F821

    with pytest.raises(DefinitionError, match=r"the hints of Outer.*'Missing'"):
        signature_of(Outer)


def test_defaultdict_makes_what_its_hint_says() -> None:
    got = take(collections.defaultdict[str, list[int]], {"a": [1]})
    assert (got["a"], got["b"]) == ([1], [])


@pytest.mark.parametrize(
    ("hint", "sent", "path", "says"),
    [
        (int, 21.5, "$.x", "Expected `int`, got 21.5"),
        (int, "21", "$.x", "Expected `int`, got `str`"),
        (float, "1.5", "$.x", "Expected `float`, got `str`"),
        (ipaddress.IPv4Address, "here", "$.x", "Expected 4 octets"),
        (zoneinfo.ZoneInfo, "../passwd", "$.x", "TZPATH"),
        (re.Pattern[str], "(", "$.x", "missing )"),
        (fractions.Fraction, "1e999999999", "$.x", "exponent is too large"),
        (np.uint8, 300, "$.x", "doesn't hold"),
        (Point, {"x": "a"}, "$.x.x", "Expected `int`"),
        (Colour, "red", "$.x", "Invalid enum value"),
        (range, [1, 2, 4], "$.x", "equal distances"),
        (Job, {"path": "a", "after": [{"path": 5}]}, "$.x.after[0].path", "got `int`"),
        (Job | None, {"path": 5}, "$.x.path", "got `int`"),
        (Camel, {"somePath": "a", "more": 1}, "$.x.more", "unknown field `more`"),
        (IntPair, {"both": [1, "a"]}, "$.x.both[1]", "Expected `int`"),
        (dict[str, Point], {"left": {"x": "a"}}, "$.x[...].x", "under the key 'left'"),
        (Json, {"a": 1.5}, "$.x[...]", "got `float`"),
        (socket.socket | None, 5, "$.x", "socket.socket | null"),
    ],
)
def test_value_that_does_not_fit_is_named(hint: Any, sent: object, path: str, says: str) -> None:
    error = refusal(hint, sent)
    assert (error.path, says in str(error)) == (path, True), str(error)


class Client:
    """Connects to what its text names, so callers must not make one."""

    def __init__(self, url: str) -> None:
        self.url = url


@pytest.mark.parametrize(
    ("hint", "instead"),
    [
        (socket.socket, "make it in the tool"),
        (tuple[logging.Logger, int], "make it in the tool"),
        (Client, "make it in the tool"),
        (Callable[[int], int], "take a function's name"),
        (Iterator[int], "use list, or Input"),
        (IO[bytes], "use bytes"),
    ],
)
def test_type_that_callers_cannot_send_is_refused_at_each_call(hint: Any, instead: str) -> None:
    assert re.search(f"f can't be called: its parameter 'x'.*{instead}", refusal(hint, 1).message)
    assert signature_of(hint, default=None).bind({}) == ([], {"x": None})


class Unbuilt:
    @classmethod
    def __get_pydantic_core_schema__(cls, source: object, handler: object) -> None:
        raise ImportError("a library is missing")


def test_type_that_pydantic_cannot_build_is_refused_where_it_is_needed() -> None:
    assert signature_of(Unbuilt, default=None).bind({}) == ([], {"x": None})
    assert "a library is missing" in refusal(Unbuilt, 1).message


def test_extra_arguments_that_callers_cannot_send_are_only_refused_when_sent() -> None:
    @tool
    def f(a: int, **sockets: socket.socket) -> int:
        return a + len(sockets)

    signature = collect(f).tools["f"].signature
    assert signature.bind({"a": 1}) == ([], {"a": 1})
    with pytest.raises(errors.InvalidArgumentsError, match=r"Expected `socket.socket`"):
        signature.bind({"a": 1, "b": 2})


class Anything(Protocol):
    name: str


def test_protocol_is_left_to_the_tool() -> None:
    assert take(Anything, 5) == 5


# Models.


class Line(pydantic.BaseModel):
    name: str
    price: Annotated[float, pydantic.Field(gt=0)] = 1.0
    label: str = pydantic.Field("", alias="Label")
    raw: bytes = b""


@dataclasses.dataclass
class Order:
    lines: list[Line]


def test_model_is_made_of_a_map() -> None:
    assert take(Line, {"name": "tea", "price": 2}) == Line(name="tea", price=2)
    assert take(list[Line], [{"name": "tea"}]) == [Line(name="tea")]
    assert take(dict[str, Line], {"a": {"name": "tea"}}) == {"a": Line(name="tea")}
    assert take(Line | None, {"name": "tea"}) == Line(name="tea")
    assert take(Order, {"lines": [{"name": "tea"}]}) == Order([Line(name="tea")])


def test_models_fields_have_their_own_names_or_their_aliases() -> None:
    for name in ("label", "Label"):
        assert take(Line, {"name": "tea", name: "x"}).label == "x"


def test_models_error_has_the_path() -> None:
    assert refusal(Line, {"price": 1}).path == "$.x.name"
    assert refusal(Order, {"lines": [{"name": "a", "price": 0}]}).path == "$.x.lines[0].price"
    assert refusal(dict[str, Line], {"a": {}}).path == "$.x[...].name"


class Cat(pydantic.BaseModel):
    kind: Literal["cat"]


class Dog(pydantic.BaseModel):
    kind: Literal["dog"]
    name: str


def test_discriminator_chooses_the_model() -> None:
    pet = Annotated[Cat | Dog, pydantic.Field(discriminator="kind")]
    assert take(pet, {"kind": "dog", "name": "Rex"}) == Dog(kind="dog", name="Rex")
    assert refusal(pet, {"kind": "dog"}).path == "$.x.name"


def test_attrs_class_is_made_of_a_map() -> None:
    np.testing.assert_array_equal(take(Grid, {"cells": [[1, 2]]}).cells, [[1, 2]])
    assert "must be <= 3" in str(refusal(Grid, {"cells": [], "name": "long"}))


# Bounds.


@dataclasses.dataclass
class Left:
    children: "list[Left | Right]"
    place: pathlib.Path
    last: int = 0


@dataclasses.dataclass
class Right:
    children: "list[Right | Left]"
    place: pathlib.Path
    last: int = 0


def test_time_for_nested_unions_does_not_double_with_each_level() -> None:
    value: dict[str, object] = {"children": [], "place": "a", "last": "wrong"}
    for _ in range(60):
        value = {"children": [value], "place": "a"}
    began = time.monotonic()
    assert refusal(Left | Right, value).path == "$.x" + 60 * ".children[0]" + ".last"
    assert time.monotonic() - began < 10


def test_value_that_is_nested_too_deep_is_refused() -> None:
    value: dict[str, object] = {"path": "a"}
    for _ in range(5000):
        value = {"path": "a", "after": [value]}
    assert "nested too deep" in str(refusal(Job, value))
