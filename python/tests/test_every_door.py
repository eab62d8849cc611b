"""For seeded hints and values, every door gives the same fields as FastAPI, and nothing hidden."""

import asyncio
import dataclasses
import datetime as dt
import enum
import itertools
import json
import random
import types
import uuid
import warnings
from collections.abc import Callable, Iterator, Sequence
from decimal import Decimal
from typing import Annotated, Any, Literal, NamedTuple
from zoneinfo import ZoneInfo

import fastapi
import msgspec
import pytest
from pydantic import AfterValidator, Field, PlainSerializer, SecretStr, create_model
from typing_extensions import TypedDict

from snakepit import _values, tool
from snakepit._tools.results.result import DEFAULT_KNOBS, Result
from snakepit._values import codes
from snakepit._values.codec import FOR_JSON, JSON, KEPT, MSGPACK
from snakepit.testing import Harness

HIDDEN = "hidden-from-all"
FOR_PROGRAMS = "hidden-from-tokens"
NAMES = itertools.count()


class Colour(enum.Enum):
    RED = "red"
    BLUE = "blue"


class Shape(NamedTuple):
    hint: Any
    make: Callable[[], Any]
    """Makes a value that a tool may return for the hint."""
    valid: Callable[[], Any]
    """Makes one that has the hint's very types."""
    is_as_in_fastapi: bool = True


class Shapes:
    def __init__(self, seed):
        self.random = random.Random(seed)  # noqa: S311

    def any(self, depth):
        makers = [self.leaf] * 2
        makers += [self.items, self.entries, self.optional, self.pair] * bool(depth)
        makers += [self.record, self.record, self.record, self.union] * bool(depth)
        return self.random.choice(makers)(depth - 1)

    def leaf(self, _depth):
        when = dt.datetime(2026, 1, 2, 3, 4, 5, 600)
        zones = [None, dt.UTC, ZoneInfo("Europe/Berlin")]
        mask = PlainSerializer(lambda _: "****", return_type=str)
        json_mask = PlainSerializer(lambda _: "****", return_type=str, when_used="json")
        hint, valid, others, *is_as_in_fastapi = self.random.choice(
            [
                (int, [7, 2**70], ["7", 7.0]),
                (float, [0.5], [2, Decimal("1.5")]),
                (bool, [True], [1]),
                (str, ["Grüße"], []),
                (
                    dt.datetime,
                    [when.replace(tzinfo=zone) for zone in zones],
                    ["2026-01-02T03:04:05"],
                ),
                (dt.date, [when.date()], ["2026-01-02"]),
                (Decimal, [Decimal("1.10")], [3, "2.50"]),
                (uuid.UUID, [uuid.UUID(int=7)], [str(uuid.UUID(int=8))]),
                (Colour, [*Colour], ["red"]),
                (Literal["a", "b"], ["a", "b"], []),
                (dict[str, Any], [{"a": [1, None, {"b": when}]}], []),
                (SecretStr, [SecretStr(HIDDEN)], [HIDDEN]),
                (Annotated[str, mask], [HIDDEN], []),
                (Annotated[str, json_mask], [FOR_PROGRAMS], []),
                (Annotated[str, AfterValidator(str.lower)], ["ann"], ["ANN"]),
                (bytes, [b"\xfb\xff"], [], False),
                (dt.timedelta, [dt.timedelta(seconds=90)], [], False),
                (float, [float("inf")], [], False),
            ]
        )
        choose = self.random.choice
        return Shape(hint, lambda: choose(valid + others), lambda: choose(valid), *is_as_in_fastapi)

    def _around(self, hint, parts, build):
        return Shape(
            hint,
            lambda: build(*(part.make for part in parts)),
            lambda: build(*(part.valid for part in parts)),
            all(part.is_as_in_fastapi for part in parts),
        )

    def items(self, depth):
        item, kind = self.any(depth), self.random.choice([list, Sequence])
        return self._around(kind[item.hint], [item], lambda one: [one(), one()])

    def entries(self, depth):
        item, key = self.any(depth), self.random.choice(["k", 7])
        return self._around(dict[type(key), item.hint], [item], lambda one: {key: one()})

    def optional(self, depth):
        item = self.any(depth)
        maybe = lambda one: one() if self.random.random() < 0.7 else None  # noqa: E731
        return self._around(item.hint | None, [item], maybe)

    def pair(self, depth):
        parts = [self.any(depth), self.any(depth)]
        return self._around(tuple[parts[0].hint, parts[1].hint], parts, lambda a, b: (a(), b()))

    def union(self, depth):
        parts = [self.record(depth), self.record(depth)]
        hint = parts[0].hint | parts[1].hint
        return self._around(hint, parts, lambda *both: self.random.choice(both)())

    def record(self, depth):
        name = f"Record{next(NAMES)}"
        parts = {f"{name.lower()}_{key}": self.any(depth) for key in "ab"}
        hints = {key: part.hint for key, part in parts.items()}
        family = self.random.choice([_model, _model, _dataclass, _typed_dict, _named_tuple])
        kind, wider = family(name, hints)

        def fields(how):
            return {key: getattr(part, how)() for key, part in parts.items()}

        def make():
            if family is _named_tuple:  # inside a model, pydantic takes nothing else for it
                return kind(**fields("make"))
            return self.random.choice(
                [
                    lambda: kind(**fields("valid")),
                    lambda: wider(**fields("valid"), password=HIDDEN),
                    lambda: dict(**fields("make"), password=HIDDEN),
                    lambda: types.SimpleNamespace(**fields("make"), password=HIDDEN),
                ]
            )()

        def valid():
            if family is not _named_tuple and self.random.random() < 0.3:
                return wider(**fields("valid"), password=HIDDEN)
            return kind(**fields("valid"))

        is_known = family is not _named_tuple and all(p.is_as_in_fastapi for p in parts.values())
        return Shape(kind, make, valid, is_known)


def _model(name, hints):
    fields = {key: (hint, ...) for key, hint in hints.items()}
    kind = create_model(name, **fields, pin=(str, Field(HIDDEN, exclude=True)))
    return kind, create_model(f"Stored{name}", __base__=kind, password=(str, ...))


def _dataclass(name, hints):
    kind = dataclasses.make_dataclass(name, hints.items())
    return kind, dataclasses.make_dataclass(f"Stored{name}", [("password", str)], bases=(kind,))


def _typed_dict(name, hints):
    return TypedDict(name, hints), dict


def _named_tuple(name, hints):
    return NamedTuple(name, hints.items()), None


def from_fastapi(hint, value):
    """Gives the JSON that FastAPI sends; None if it refuses the value."""
    app, sent = fastapi.FastAPI(), []

    async def handler():
        return value

    async def send(message):
        sent.append(message.get("body", b""))

    app.get("/", response_model=hint)(handler)
    scope = {"type": "http", "method": "GET", "path": "/", "query_string": b"", "headers": []}
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        try:
            asyncio.run(app(scope, None, send))
        except fastapi.exceptions.ResponseValidationError:
            return None
    return json.loads(b"".join(sent))


def by_http(result, value):
    data = _values.joined(result.encode(value, FOR_JSON, DEFAULT_KNOBS, strict=True, declared=True))
    got = _values.decode(data)
    is_text = isinstance(got, msgspec.msgpack.Ext) and got.code == codes.JSON_TEXT
    return json.loads(got.data if is_text else JSON.encode(got, strict=True))


def as_json(value):
    return json.loads(JSON.encode(value, strict=True))


def through_the_harness(hint, value):
    """Gives the value as a result, as a chunk, and as an item of a batch."""

    @tool
    def one() -> hint:
        return value

    @tool
    def chunks() -> Iterator[hint]:
        yield value

    @tool(batch=2)
    def many(n: list[int]) -> list[hint]:
        return [value] * len(n)

    module = types.ModuleType("doors")
    vars(module).update(one=one, chunks=chunks, many=many)
    with Harness(module) as tools:
        return [tools.call("one"), *tools.stream("chunks"), tools.call("many", n=1)]


@pytest.mark.parametrize("seed", range(200))
def test_every_door_gives_the_same_fields_and_nothing_hidden(seed):
    shape = Shapes(seed).any(3)
    result = Result("give", shape.hint, {})

    def sent(codec, *, declared):
        parts = result.encode(value, codec, DEFAULT_KNOBS, strict=True, declared=declared)
        return _values.joined(parts)

    for _ in range(3):
        value = shape.make()
        own, declared = sent(MSGPACK, declared=False), sent(MSGPACK, declared=True)
        assert HIDDEN.encode() not in own
        assert HIDDEN.encode() not in declared
        assert FOR_PROGRAMS.encode() not in declared
        masked = repr(_values.decode(own)).replace(FOR_PROGRAMS, "****")
        assert repr(_values.decode(declared)) == masked  # so each value has kept its type

        kept = sent(KEPT, declared=False)
        assert own in kept
        assert declared in kept

        over_http = by_http(result, value)
        assert over_http == as_json(_values.decode(declared))
        theirs = from_fastapi(shape.hint, value) if shape.is_as_in_fastapi else None
        assert theirs in (None, over_http)
    if seed % 10 == 0 and value is not None:
        assert through_the_harness(shape.hint, value) == [_values.decode(own)] * 3
