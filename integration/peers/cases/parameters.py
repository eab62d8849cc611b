"""Signatures without models. Each function answers with what it has received."""

import dataclasses
import datetime as dt
import enum
import ipaddress
import uuid
from collections.abc import Sequence
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple, NotRequired, Optional

from fastapi import Body, Query
from pydantic import (
    AfterValidator,
    AwareDatetime,
    BeforeValidator,
    ConfigDict,
    EmailStr,
    Field,
    HttpUrl,
    Json,
    PositiveInt,
    SecretStr,
    StrictInt,
    StringConstraints,
    with_config,
)
from typing_extensions import TypedDict

from cases.calls import REFUSED, bad, case, differs, good, seen

TEXT = "text for a number or a boolean"
UNKNOWN_KEY = "an unknown key of a dataclass or a `TypedDict`"
LOOSE_TIME = "a time in another form than ISO 8601"
ID = "5b1f0c52-6d0e-4c3a-9a57-0d6f3a1c2b4e"


@case(
    good(a=1, b=2.5, c="x", d=True),
    good(a=1.0, b=2, c="", d=False),
    good(a=2**70, b=1e300, c="é\U0001f40d", d=False),
    bad(a=1.5, b=2, c="x", d=True),
    bad(a=1, b=2, c=3, d=True),
    bad(a=None, b=2, c="x", d=True),
    bad(a=1, b=2, c="x"),
    differs(TEXT, REFUSED, a="1", b=2, c="x", d=True),
    differs(TEXT, REFUSED, a=1, b="2.5", c="x", d=True),
    differs(TEXT, REFUSED, a=1, b=2, c="x", d="true"),
    differs("a number for a boolean, or the reverse", REFUSED, a=1, b=2, c="x", d=1),
    differs("a number for a boolean, or the reverse", REFUSED, a=True, b=2, c="x", d=True),
    differs("an unknown argument", REFUSED, a=1, b=2, c="x", d=True, e=0),
)
def scalars(a: int, b: float, c: str, d: bool) -> str:
    return seen(a, b, c, d)


@case(
    good(q="tea"),
    good(q="tea", limit=3, tag=None),
    bad(q="tea", tag=1),
    bad(q="tea", limit=None),
    good(q=None),
)
async def optional(q: str | None, *, limit: int = 10, tag: Optional[str] = None) -> str:  # noqa: UP045
    return seen(q, limit, tag)


@case(good(), good(tag="a"), bad(tag=None))
def implicit_optional(tag: str = None) -> str:  # noqa: RUF013
    return seen(tag)


@case(good(n=1), good(n=2, dry_run=True, tags=["a"]), good(n=1), bad(), bad(n=0))
def field_defaults(
    n: int = Field(ge=1, description="How many."),
    dry_run: bool = Field(default=False),
    tags: list[str] = Field(default_factory=list),  # noqa: B008
) -> str:
    tags.append("mine")
    return seen(n, dry_run, tags)


@case(good(userId=1), bad(), differs("a field's own name beside its alias", "1", user_id=1))
def aliased_parameter(user_id: int = Field(alias="userId")) -> str:
    return seen(user_id)


@case(good(importance=1), good(importance=2, q="abc"), bad(importance=0), bad(importance=1, q="a"))
def body_and_query(
    importance: Annotated[int, Body(gt=0, embed=True)],
    q: Annotated[str | None, Query(min_length=3)] = None,
) -> str:
    return seen(importance, q)


@case(good(), good(code="AB12", share=1), bad(code="ab12"), bad(share=1.5), bad(step=7), bad(n=0))
def constrained(
    code: Annotated[str, Field(pattern=r"^[A-Z]{2}\d{2}$")] = "XX00",
    share: Annotated[float, Field(ge=0, le=1)] = 0.5,
    step: Annotated[int, Field(multiple_of=5)] = 5,
    n: PositiveInt = 1,
) -> str:
    return seen(code, share, step, n)


@case(
    good(name=" Ann ", tags="a,b", n=2), bad(name="  ", tags=[], n=2), bad(name="a", tags=[], n=1)
)
def validated(
    name: Annotated[str, StringConstraints(strip_whitespace=True, to_lower=True, min_length=1)],
    tags: Annotated[list[str], BeforeValidator(lambda v: v.split(",") if type(v) is str else v)],
    n: Annotated[int, AfterValidator(lambda v: _half(v))],  # noqa: PLW0108
) -> str:
    return seen(name, tags, n)


def _half(n: int) -> int:
    if n % 2:
        raise ValueError("odd")
    return n // 2


@case(good(n=1), bad(n=1.0), bad(n="1"), bad(n=True))
def strict(n: StrictInt) -> str:
    return seen(n)


class Colour(enum.StrEnum):
    RED = "red"
    GREEN = "green"


class Level(enum.IntEnum):
    LOW = 1
    HIGH = 2


@case(
    good(),
    good(colour="green", level=2, order="desc"),
    bad(colour="RED"),
    bad(level=3),
    bad(order="up"),
)
def choices(
    colour: Colour = Colour.RED, level: Level = Level.LOW, order: Literal["asc", "desc"] = "asc"
) -> str:
    return seen(colour, level, order)


@case(
    good(at="2024-02-29T12:00:00Z", day="2024-02-29", clock="08:30:00", span="PT1M30S"),
    good(at="2024-02-29T12:00:00.250+05:30", span=1.5),
    good(at="2024-02-29T12:00:00"),
    good(at="2024-02-29 12:00:00"),
    good(at="2024-02-29T12:00"),
    good(at="2024-02-29"),
    good(clock="08:30"),
    differs(LOOSE_TIME, REFUSED, at=1700000000),
    differs(LOOSE_TIME, REFUSED, day="2024-02-29T00:00:00"),
    differs(LOOSE_TIME, REFUSED, span="01:30:00"),
    bad(day="2023-02-29"),
    bad(at="yesterday"),
    bad(aware="2024-02-29T12:00:00"),
    good(aware="2024-02-29T12:00:00Z"),
)
def times(
    at: dt.datetime | None = None,
    day: dt.date | None = None,
    clock: dt.time | None = None,
    span: dt.timedelta | None = None,
    aware: AwareDatetime | None = None,
) -> str:
    return seen(at, day, clock, span, aware)


@case(
    good(price="1.10"),
    good(price=1.1),
    good(price=3),
    bad(price="1.234"),
    bad(price="NaN"),
    bad(price="x"),
)
def money(price: Annotated[Decimal, Field(max_digits=6, decimal_places=2)]) -> str:
    return seen(price)


@case(good(x="1.10"), good(x=0.1), differs("NaN for a `Decimal`", "Decimal('NaN')", x="NaN"))
def plain_decimal(x: Decimal) -> str:
    return seen(x)


@case(
    good(key=ID, path="a/b.txt", address="10.0.0.1"),
    good(key=ID.replace("-", "").upper(), path=".", address="10.0.0.1"),
    bad(key="5b1f", path="a", address="10.0.0.1"),
    bad(key=ID, path="a", address="10.0.0.256"),
)
def identifiers(key: uuid.UUID, path: Path, address: ipaddress.IPv4Address) -> str:
    return seen(key, path, address)


@case(
    good(url="https://example.com", mail="Ann@EXAMPLE.com", password="s3"),
    bad(url="ftp://example.com", mail="ann@example.com", password="s3"),
    bad(url="https://example.com", mail="ann", password="s3"),
    bad(url="https://example.com", mail="ann@example.com", password=3),
)
def pydantic_types(url: HttpUrl, mail: EmailStr, password: SecretStr) -> str:
    return seen(url, mail, password)


@case(differs("`bytes`", "b'hi'", data="aGk="))
def binary(data: bytes) -> str:
    return seen(data)


@case(
    good(ids=[1, 1, 2], pair=[1, "a"], rest=[1, 2.5], names=["a"], frozen=["x", "x"]),
    bad(ids=1),
    bad(pair=[1]),
    bad(pair=[1, "a", 2]),
    bad(names="abc"),
    bad(names='["a"]'),
)
def collections(
    ids: set[int] | None = None,
    pair: tuple[int, str] = (0, ""),
    rest: tuple[float, ...] = (),
    names: Sequence[str] = (),
    frozen: frozenset[str] = frozenset(),
) -> str:
    return seen(ids, pair, rest, names, frozen)


@case(
    good(weights={"7": 1}, by_colour={"red": [1]}),
    bad(weights={"x": 1}, by_colour={}),
    bad(weights={}, by_colour={"blue": []}),
)
def maps(weights: dict[int, float], by_colour: dict[Colour, list[int]]) -> str:
    return seen(weights, by_colour)


@case(
    good(data={"a": [1, 2.0, None, {"b": "2024-02-29"}]}, anything="NaN"),
    good(data={"$ref": "#/a", "$gt": 1}, anything={"$set": {"a": 1}}),
    bad(data=[], anything=1),
)
def untyped(data: dict[str, Any], anything: Any) -> str:
    return seen(data, anything)


@case(
    good(a="1", b=1, c="x", d="2024-02-29"),
    good(a=1, b=1.0, c=["x"], d="x"),
    bad(a=[], b=1, c="x", d="x"),
)
def unions(a: int | str, b: float | int, c: str | list[str], d: dt.date | str) -> str:
    return seen(a, b, c, d)


@case(good(config="[1, 2]"), bad(config="[1,"), bad(config='["a"]'))
def json_in_text(config: Json[list[int]]) -> str:
    return seen(config)


@dataclasses.dataclass
class Box:
    width: int
    tags: list[str] = dataclasses.field(default_factory=list)
    packed: dt.date | None = None

    def __post_init__(self) -> None:
        if self.width < 0:
            raise ValueError("negative")


@case(
    good(box={"width": 1}),
    good(box={"width": 1, "packed": "2024-02-29"}),
    differs(UNKNOWN_KEY, REFUSED, box={"width": 1, "other": 1}),
    bad(box={}),
    bad(box={"width": -1}),
    differs(TEXT, REFUSED, box={"width": "1"}),
)
def plain_dataclass(box: Box) -> str:
    return seen(box)


class Filter(TypedDict):
    field: str
    limit: NotRequired[Annotated[int, Field(gt=0)]]


@case(
    good(where={"field": "a"}),
    good(where={"field": "a", "limit": 1}),
    differs(UNKNOWN_KEY, REFUSED, where={"field": "a", "x": 1}),
    bad(where={}),
    bad(where={"field": "a", "limit": 0}),
)
def typed_dict(where: Filter) -> str:
    return seen(where)


@with_config(ConfigDict(extra="forbid", str_strip_whitespace=True))
class Closed(TypedDict):
    name: str


@with_config(ConfigDict(extra="allow"))
class Open(TypedDict):
    name: str


@dataclasses.dataclass
class Configured:
    __pydantic_config__ = ConfigDict(extra="forbid", str_to_lower=True)
    name: str


@case(
    good(closed={"name": " a "}),
    bad(closed={"name": "a", "admin": True}),
    good(opened={"name": "a", "more": 1}),
    good(record={"name": "A"}),
    bad(record={"name": "a", "admin": True}),
)
def configured_records(
    closed: Closed | None = None, opened: Open | None = None, record: Configured | None = None
) -> str:
    return seen(closed, opened, record)


class Point(NamedTuple):
    x: int
    y: int = 0


@case(good(at=[1, 2]), good(at={"x": 1}), bad(at=[1, 2, 3]))
def named_tuple(at: Point) -> str:
    return seen(at)


@dataclasses.dataclass
class ByName:
    name: str


@dataclasses.dataclass
class ByNameAndCity:
    name: str
    city: str


@case(good(who={"name": "a"}), good(who={"name": "a", "city": "b"}), bad(who={"city": "b"}))
def union_of_dataclasses(who: ByName | ByNameAndCity) -> str:
    return seen(who)
