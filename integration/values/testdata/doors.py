"""Values of every type, and tools that send them through each door and compare what comes back."""

import array
import collections
import dataclasses
import datetime as dt
import decimal
import enum
import math
import pathlib
import random
import uuid
import zoneinfo
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import polars as pl
from snakepit import Context, Input, errors, tool
from snakepit._values.codec import JSON
from snakepit.testing import Harness


class Point(NamedTuple):
    x: int
    y: int


@dataclasses.dataclass
class Order:
    item: str
    count: int


class Colour(enum.Enum):
    RED = "red"


BERLIN = zoneinfo.ZoneInfo("Europe/Berlin")

# The rows of the table in proto/VALUES.md.
CASES: dict[str, Callable[[], Any]] = {
    "None": lambda: None,
    "bool": lambda: True,
    "int": lambda: 9007199254740993,
    "int beyond 64 bits": lambda: 1 << 70,
    "float": lambda: 1.5,
    "float without fraction": lambda: 21.0,
    "NaN": lambda: math.nan,
    "infinity": lambda: -math.inf,
    "complex": lambda: 1 + 2j,
    "str": lambda: "Grüße",
    "str from a file's name": lambda: "caf\udce9",
    "str with a lone surrogate": lambda: "\ud800",
    "bytes": lambda: b"\x00\xff",
    "bytearray": lambda: bytearray(b"ab"),
    "list": lambda: [1, [2.5, None]],
    "tuple": lambda: (1, "a"),
    "set": lambda: {1, 2},
    "frozenset": lambda: frozenset({1}),
    "dict": lambda: {"a": 1, "b": {"c": [True]}},
    "dict with int keys": lambda: {1: "int", "1": "text"},
    "dict with tuple keys": lambda: {(1, 2): "x"},
    "datetime": lambda: dt.datetime(2024, 2, 29, 12, 30, 0, 1, dt.UTC),
    "datetime in a zone": lambda: dt.datetime(2024, 10, 27, 2, 30, tzinfo=BERLIN, fold=1),
    "datetime without a zone": lambda: dt.datetime(2024, 2, 29, 12, 30),
    "date": lambda: dt.date(2024, 2, 29),
    "time": lambda: dt.time(12, 30, 0, 5),
    "timedelta": lambda: dt.timedelta(days=-1, microseconds=1),
    "Decimal": lambda: decimal.Decimal("1.10"),
    "UUID": lambda: uuid.UUID(int=7),
    "Enum": lambda: Colour.RED,
    "NamedTuple": lambda: Point(1, 2),
    "dataclass": lambda: Order("tea", 2),
    "deque": lambda: collections.deque([1, 2]),
    "range": lambda: range(3),
    "Path": lambda: pathlib.PurePosixPath("/tmp/x"),
    "array.array": lambda: array.array("d", [1.5]),
    "memoryview": lambda: memoryview(b"ab"),
    "numpy array": lambda: np.array([[1.5, 2.5]]),
    "numpy array of half floats": lambda: np.array([1.5], dtype="f2"),
    "numpy array of long doubles": lambda: np.array([1.5], dtype=np.longdouble),
    "numpy array of complex numbers": lambda: np.array([1 + 2j]),
    "numpy array of long complex numbers": lambda: np.array([1 + 2j], dtype=np.clongdouble),
    "numpy array of bools": lambda: np.array([True, False]),
    "numpy array of texts": lambda: np.array(["a", "bcd"]),
    "numpy array of times": lambda: np.array(["2024-01-01T10:00", "NaT"], dtype="M8[ns]"),
    "numpy array of spans": lambda: np.array([5, 6], dtype="m8[s]"),
    "numpy array of objects": lambda: np.array([{"a": 1}, None]),
    "numpy number": lambda: np.float32(1.5),
    "numpy time": lambda: np.datetime64("2024-01-01"),
    "pandas frame": lambda: pd.DataFrame({"n": [1, 2], "s": ["a", None]}),
    "pandas frame with repeated rows": lambda: pd.DataFrame({"n": [1, 2]}, index=[0, 0]),
    "pandas frame with repeated columns": lambda: pd.DataFrame([[1, 2]], columns=["a", "a"]),
    "pandas frame with missing ints": lambda: pd.DataFrame(
        {"n": pd.array([9007199254740993, None], dtype="Int64")}
    ),
    "pandas frame with times": lambda: pd.DataFrame(
        {"t": pd.date_range("2024-01-01", periods=2, tz="Europe/Berlin")}
    ),
    "pandas series": lambda: pd.Series([1.5, 2.5], index=["a", "b"]),
    "pandas timestamp": lambda: pd.Timestamp("2024-01-01 10:00"),
    "pandas NA": lambda: pd.NA,
    "polars frame": lambda: pl.DataFrame({"n": [1, 2], "s": ["a", None]}),
    "polars series": lambda: pl.Series([1, 2]),
    "polars series with missing ints": lambda: pl.Series([9007199254740993, None]),
}


def make(name: str) -> Any:
    """Makes a value anew, so that no door can change it for another."""
    return CASES[name]()


def verdict(want: Any, got: Any) -> str:
    """Says "same", or the class that the value has lost its own for; anything else is wrong."""
    if same(want, got):
        return "same"
    right = same(came_back(want), got)
    return f"`{type(got).__name__}`" if right else f"WRONG: {got!r} for {want!r}"


def came_back(value: Any) -> Any:
    """The value without the classes that proto/VALUES.md says are lost."""
    if isinstance(value, Colour):
        return value.value
    if isinstance(value, Point):
        return value._asdict()
    if isinstance(value, Order):
        return dataclasses.asdict(value)
    if isinstance(value, collections.deque | range):
        return list(value)
    if isinstance(value, pathlib.PurePath):
        return str(value)
    if isinstance(value, pd.DataFrame | pd.Series | pl.DataFrame | pl.Series):
        return frame_as_maps(value)
    if isinstance(value, pd.Timestamp):
        return value.to_pydatetime()
    if isinstance(value, np.ndarray) and value.dtype == object:
        return value.tolist()
    if type(value) in (list, tuple):
        return type(value)(map(came_back, value))
    if type(value) is dict:
        return {came_back(k): came_back(v) for k, v in value.items()}
    return None if value is pd.NA else value


def frame_as_maps(value: Any) -> Any:
    if isinstance(value, pl.DataFrame):
        return {s.name: frame_as_maps(s) for s in value.get_columns()}
    if isinstance(value, pl.Series):
        return (
            value.to_list() if value.null_count() or value.dtype == pl.String else value.to_numpy()
        )
    plain = value.astype(object).where(value.notna(), None)
    if not value.index.is_unique or not getattr(value, "columns", value.index).is_unique:
        split = plain.to_dict(orient="split")
        return {key: split[key] for key in ("columns", "index", "data")}
    return came_back(plain.to_dict())


def same(a: Any, b: Any) -> bool:
    if type(a) is not type(b):
        return False
    if isinstance(a, pd.DataFrame | pd.Series | pl.DataFrame | pl.Series):
        return bool(a.equals(b)) and str(getattr(a, "dtypes", a)) == str(getattr(b, "dtypes", b))
    if isinstance(a, np.ndarray | np.generic):
        return a.dtype == b.dtype and a.shape == b.shape and repr(a) == repr(b)
    if isinstance(a, dict):
        return len(a) == len(b) and all(k in b and same(v, b[k]) for k, v in a.items())
    if isinstance(a, list | tuple):
        return len(a) == len(b) and all(map(same, a, b))
    if isinstance(a, dt.datetime):
        return a == b and a.utcoffset() == b.utcoffset() and str(a.tzinfo) == str(b.tzinfo)
    return repr(a) == repr(b) if isinstance(a, float | complex) else bool(a == b)


@tool
def names() -> list[str]:
    return list(CASES)


@tool
def give(name: str) -> object:
    return make(name)


@tool
def take(name: str, value: object) -> str:
    return verdict(make(name), value)


@tool
def chunks() -> Iterator[object]:
    yield from map(make, CASES)


@tool
def inputs(values: Input[object]) -> list[str]:
    return [verdict(make(name), value) for name, value in zip(CASES, values, strict=True)]


@tool
def host(ctx: Context, name: str) -> str:
    """Sends a value to a host tool, which gives its arguments back."""
    return verdict(make(name), ctx.host.echo(value=make(name))["value"])


@tool
def state(ctx: Context, name: str) -> str:
    try:
        ctx.session.state["value"] = make(name)
    except errors.InvalidArgumentsError:
        return "refused"
    # A read would give the assigned object itself, but modify starts from what is stored.
    return verdict(make(name), ctx.session.state.modify("value", lambda stored: stored))


@tool
def harness(name: str) -> str:
    with Harness(give) as h:
        return verdict(make(name), h.call("give", name=name))


def make_visits(library: str) -> Any:
    columns = {
        "id": [9007199254740993, 2],
        "who": ["ann", None],
        "at": [dt.datetime(2024, 2, 29), dt.datetime(2024, 3, 1)],
        "score": [1.5, 2.5],
        "tags": [["a", "b"], []],
        "extra": [{"x": 1}, None],
    }
    return pd.DataFrame(columns) if library == "pandas" else pl.DataFrame(columns)


@tool
def visits(library: str) -> object:
    return make_visits(library)


@tool
def count_visits(ctx: Context, host_tool: str, library: str) -> object:
    """Sends a frame to a host tool that wants rows."""
    return getattr(ctx.host, host_tool)(visits=make_visits(library))


@tool
def same_visits(library: str, frame: object) -> str:
    return verdict(make_visits(library), frame)


# Values that are nested at random.

LEAVES = [n for n in CASES if not n.startswith(("pandas", "polars", "numpy array of objects"))]
KEYS: list[Callable[[random.Random], Any]] = [
    lambda r: r.choice("abcdef"),
    lambda r: r.randrange(-5, 1 << 40),
    lambda r: (r.randrange(3), "x"),
    lambda r: dt.date(2024, 1, 1 + r.randrange(28)),
    lambda r: r.random() < 0.5,
]


def nested(r: random.Random, depth: int = 0) -> Any:
    kind = r.randrange(8) if depth < 5 else 0
    size = r.randrange(5)
    if kind == 1:
        return [nested(r, depth + 1) for _ in range(size)]
    if kind == 2:
        return tuple(nested(r, depth + 1) for _ in range(size))
    if kind == 3:
        return {f"k{i}": nested(r, depth + 1) for i in range(size)}
    if kind == 4:
        key = r.choice(KEYS)
        return {key(r): nested(r, depth + 1) for _ in range(size)}
    if kind == 5:
        return r.randrange(-(1 << 70), 1 << 70) >> r.randrange(71)
    if kind == 6:
        return "".join(chr(r.choice((r.randrange(128), r.randrange(0xD7FF)))) for _ in range(size))
    return make(r.choice(LEAVES))


@tool
def many(seed: int, count: int) -> object:
    r = random.Random(seed)
    return [nested(r) for _ in range(count)]


def with_plain_bytes(value: Any) -> Any:
    """Inside a list or a dict, a bytearray and a memoryview may travel as bytes."""
    if isinstance(value, bytearray | memoryview):
        return bytes(value)
    if type(value) in (list, tuple):
        return type(value)(map(with_plain_bytes, value))
    if type(value) is dict:
        return {key: with_plain_bytes(item) for key, item in value.items()}
    return value


@tool
def check(seed: int, count: int, values: list[object]) -> str:
    """Says which of many's values came back as another one; empty when none did."""
    for i, (want, got) in enumerate(zip(many(seed, count), values, strict=True)):
        back = with_plain_bytes(came_back(want))
        if not same(back, with_plain_bytes(got)):
            return f"value {i} of seed {seed}: {back!r} came back as {got!r}"
    return ""


@tool
def echo(value: object) -> object:
    return value


@tool
def echo_each(values: Input[object]) -> Iterator[object]:
    yield from values


@tool
def as_json(name: str) -> str:
    """Gives a result as the SDK writes it for callers that ask for JSON."""
    return JSON.encode(make(name), strict=False).decode()
