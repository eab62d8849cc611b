"""A tool for each hint that the SDK takes, and tools with awkward names, texts and results."""

import array
import collections
import datetime as dt
import enum
import io
import ipaddress
import numbers
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import InitVar, dataclass, field
from decimal import Decimal
from fractions import Fraction
from pathlib import Path
from typing import (
    Annotated,
    Any,
    Generic,
    Literal,
    NamedTuple,
    NewType,
    NotRequired,
    SupportsInt,
    TypeVar,
    Unpack,
)
from uuid import UUID
from zoneinfo import ZoneInfo

import attrs
import msgspec
import numpy as np
import pandas as pd
import polars as pl
import pydantic
import scipy.sparse
from annotated_types import Gt
from numpy.typing import ArrayLike, NDArray
from PIL import Image
from pydantic import AliasChoices, BaseModel, Field
from pydantic.alias_generators import to_camel
from snakepit import Context, File, Input, tool
from typing_extensions import TypeAliasType, TypedDict

T = TypeVar("T")
Matrix = np.ndarray[tuple[int, int], np.dtype[np.float32]]
Nested = TypeAliasType("Nested", "list[Nested]")


class Colour(enum.Enum):
    """A colour."""

    DARK_RED = "dark red"
    GREEN = "green"


class Right(enum.Flag):
    READ = 1
    WRITE = 2


@dataclass
class Box:
    """A box.

    Attributes:
        width: in metres.
    """

    width: int
    owner: str | None
    height: int = 3
    limit: int | None = 10
    tags: list[str] = field(default_factory=list)


@dataclass
class Scaled:
    factor: InitVar[int]
    size: int = field(init=False)

    def __post_init__(self, factor):
        self.size = 2 * factor


@dataclass
class Tree:
    children: "list[Tree]"
    twin: "Tree | None" = None


@dataclass
class Endless:
    again: "tuple[Endless, int]"


@dataclass
class Page(Generic[T]):
    items: list[T]


@attrs.define
class Part:
    user_id: int


class Options(TypedDict):
    top: int
    mode: NotRequired[Literal["fast"]]


@pydantic.with_config(str_strip_whitespace=True)
class Stripped(TypedDict):
    text: str
    note: NotRequired[str]


class Event(msgspec.Struct, tag=True, rename="camel", array_like=True):
    event_name: str


class Point(NamedTuple):
    x: float
    X: float


class Owner(BaseModel):
    cats: "list[Cat]"


class Cat(BaseModel):
    kind: Literal["cat"] = "cat"
    name: str


class Dog(BaseModel):
    kind: Literal["dog"] = "dog"
    name: str


class Record(BaseModel, extra="allow", arbitrary_types_allowed=True):
    at: dt.datetime
    naive: pydantic.NaiveDatetime
    span: dt.timedelta
    blob: bytes
    seen: set[int]
    url: pydantic.HttpUrl
    colour: Colour
    pair: tuple[str, int]
    point: Point
    pet: Cat | Dog = Field(discriminator="kind")
    weights: Matrix


class User(BaseModel):
    full_name: str = Field(alias="fullName")
    password: pydantic.SecretStr = Field(exclude=True)
    born: dt.date
    joined: Annotated[dt.date, pydantic.PlainSerializer(str, when_used="json")]

    @pydantic.field_serializer("born")
    def year(self, born) -> int:
        return born.year

    @pydantic.computed_field
    def initial(self) -> str:
        return self.full_name[0]


@pydantic.dataclasses.dataclass
class Checked:
    top_k: int = Field(alias="topK")


class Slug:
    def __init__(self, text: str):
        self.text = text

    def __eq__(self, other):
        return self.text == other.text

    def __hash__(self):
        return hash(self.text)


class Names(list[str]):
    pass


Client = TypedDict(
    "Client",
    {
        "": int,
        "-": int,
        "a,b": NotRequired[int],
        'q"`\n': int,
        "a_b": int,
        "aB": int,
        "type": int,
        "_": int,
        "\u540d": int,
        "1st": Literal["", "*/", "a b", "a-b"],
    },
)

HINTS = {
    "int": int,
    "float": float,
    "str": str,
    "bool": bool,
    "bytes": bytes,
    "bytearray": bytearray,
    "memoryview": memoryview,
    "none": None,
    "complex": complex,
    "decimal": Decimal,
    "uuid": UUID,
    "datetime": dt.datetime,
    "date": dt.date,
    "time": dt.time,
    "timedelta": dt.timedelta,
    "list": list[str],
    "tuple": tuple[int, ...],
    "pair": tuple[int, int],
    "scores": list[tuple[str, float]],
    "set": set[int],
    "frozenset": frozenset[str],
    "deque": collections.deque[int],
    "range": range,
    "dict": dict,
    "int_keys": dict[int, str],
    "tuple_keys": dict[tuple[str, int], bool],
    "bytes_keys": dict[bytes, int],
    "enum_keys": dict[Colour, int],
    "defaultdict": collections.defaultdict[str, int],
    "counter": collections.Counter[str],
    "sequence": Sequence[int],
    "iterable": Iterable[int],
    "mapping": Mapping[str, int],
    "dataclass": Box,
    "init_var": Scaled,
    "tree": Tree,
    "endless": Endless | None,
    "generic": Page[Part],
    "attrs": Part,
    "typed_dict": Options,
    "configured": Stripped,
    "struct": Event,
    "named_tuple": Point,
    "model": Record,
    "aliases": User,
    "checked": Checked,
    "root": pydantic.RootModel[list[int]],
    "enum": Colour,
    "flag": Right,
    "literal": Literal[-1, 1, None],
    "path": Path,
    "pattern": re.Pattern,
    "zone": ZoneInfo,
    "fraction": Fraction,
    "address": ipaddress.IPv4Address,
    "ndarray": np.ndarray,
    "vector": NDArray[np.float32],
    "ints": NDArray[int],
    "bools": NDArray[bool],
    "texts": NDArray[str],
    "byte_strings": NDArray[bytes],
    "times": NDArray[np.datetime64],
    "halves": NDArray[np.float16],
    "matrix": Matrix,
    "pixels": np.ndarray[tuple[int, int, Literal[3]], np.dtype[np.uint8]],
    "array_like": ArrayLike,
    "int32": np.int32,
    "small": list[np.uint8],
    "array": array.array,
    "pandas": pd.DataFrame,
    "polars": pl.DataFrame,
    "series": pd.Series,
    "polars_series": pl.Series,
    "subclass": Names,
    "optional": list[int] | None,
    "union": int | str,
    "tagged": list[Cat | Dog],
    "type_var": TypeVar("Bound", bound=str),
    "new_type": NewType("Count", int),
    "alias": Nested,
    "any": Any,
    "protocol": SupportsInt,
    "base": numbers.Number,
    "bounded": Annotated[int, Gt(0)],
    "validated": Annotated[str, pydantic.AfterValidator(str.strip)],
    "strict": pydantic.StrictInt,
    "file": File,
    "memory_file": io.BytesIO,
    "image": Image.Image,
    "sparse": scipy.sparse.csr_array,
    "names": Client,
    "forward": Owner,
}


def echo_of(name, hint):
    def echo(v):
        return v

    echo.__annotations__ = {"v": hint, "return": str if name == "validated" else hint}
    return tool(name=f"echo.{name}")(echo)


globals().update({f"echo_{name}": echo_of(name, hint) for name, hint in HINTS.items()})


@tool
def from_text(v: Slug) -> str:
    return v.text


@tool
def defaults(
    top: int = 5,
    on: bool = Field(default=True, alias="isOn"),
    limit: int | None = 10,
    stop: tuple[str, ...] = ("end",),
    **more: int,
) -> str:
    return f"{top} {on} {limit} {stop} {more}"


@tool
def unpacked(**options: Unpack[Options]) -> Options:
    return options


@tool
def widths(boxes: Input[Box]) -> Iterator[int]:
    for box in boxes:
        yield box.width


@tool(batch=4)
def embed(text: list[str]) -> Matrix:
    return np.array([[len(t), 1] for t in text], np.float32)


@tool(batch=4)
def score(text: list[str]) -> np.ndarray[tuple[int], np.dtype[np.float32]]:
    return np.array([len(t) for t in text], np.float32)


@tool
def zeros(shape: list[int]) -> NDArray[np.float32]:
    return np.zeros(shape, np.float32)


@tool
def as_box(v: Any) -> Box:
    return v


@tool
def as_boxes(v: Any) -> Iterator[Box]:
    yield v


@tool(
    description="*/\n+build ignore\ngo:generate false\n//go:embed x\rfunc init() {}\0\ufeff\u202e"
)
def check_tools() -> None:
    pass


@tool
def read_byte() -> None:
    pass


@tool(name="3d")
def three() -> None:
    pass


@tool
def as_colours(v: Any) -> list[dict[str, Colour]]:
    return v


@tool
def grouped() -> list[Box]:
    return pd.DataFrame({"width": [3], "owner": [None]}).set_index("width")


@tool
def no_rows() -> Matrix:
    return np.array([])


@tool
def first_pixels(v: list[Image.Image | None]) -> list[str]:
    return [f"{image.mode} {image.getpixel((0, 0))}" if image else "" for image in v]


class Camel(BaseModel, alias_generator=to_camel):
    pass


class Speech(Camel):
    turn_type: Literal["speech"]
    speaker_name: str = "unknown"


class Pause(Camel):
    turn_type: Literal["pause"]


class Room(BaseModel):
    """One Go type serves for the argument and the result."""

    floor: int = Field(0, validation_alias=AliasChoices("floor", "level", "storey"))


@dataclass
class Seat:
    row_number: Annotated[int, Field(alias="row")] = 0


@dataclass
class Agenda:
    first_item: str = "none"


class Ticket(BaseModel):
    id: int = Field(0, alias="_id")
    external: int = Field(0, alias="id")


class Meeting(Camel):
    started_at: dt.datetime
    turns: list[Annotated[Speech | Pause, Field(discriminator="turn_type")]]
    chair_name: str | None
    room: Room | None = None
    votes: dict[str, list[int]] = {}
    size: tuple[int, int] = (1, 1)
    agenda: Agenda | None = None
    ticket: Ticket | None = None


@tool
def minutes(
    meeting: Meeting,
    seat: Seat | None = None,
    max_words: int = Field(9, alias="maxWords"),
) -> str:
    return f"{meeting.model_dump_json()} {seat} {max_words}"


@tool
def submit_minutes(ctx: Context, meeting: Meeting) -> str:
    arguments = {"meeting": meeting, "seat": Seat(4), "max_words": 5}
    return ctx.submit("minutes", arguments)


@tool
def any_room() -> Room:
    return Room()
