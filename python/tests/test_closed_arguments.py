"""An argument loses no key in silence, and no call sees what another has done to a default."""

import collections
import dataclasses
import datetime as dt
import enum
import functools
import io
import json
import threading
import uuid
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, Generic, Literal, NamedTuple, TypeVar

import attrs
import jsonschema
import msgspec
import pydantic
import pytest
from pydantic import BaseModel, ConfigDict, Field, RootModel, create_model
from typing_extensions import TypedDict

from snakepit import Input, errors, tool
from snakepit._tools.wiretypes import types_of
from snakepit._values import encode
from snakepit.client._payloads import Decoder
from snakepit.testing import Harness
from snakepit_bridge import BaseAdapter
from snakepit_bridge import tool as elixir_tool


def taking(hint, seen):
    def take(x):
        seen.append(x)

    take.__annotations__ = {"x": hint}
    return tool(take)


def got(hint, value):
    seen = []
    with Harness(taking(hint, seen)) as tools:
        tools.call("take", x=value)
    return seen[0]


@dataclasses.dataclass
class Plain:
    table: str
    dry_run: bool = False


class Typed(TypedDict, total=False):
    table: str
    dry_run: bool


@attrs.define
class OfAttrs:
    table: str
    dry_run: bool = False


class Struct(msgspec.Struct):
    table: str
    dry_run: bool = False


class Tagged(msgspec.Struct, tag=True):
    table: str


class Named(NamedTuple):
    table: str
    dry_run: bool = False


@pydantic.with_config(ConfigDict(str_strip_whitespace=True))
@dataclasses.dataclass
class Configured:
    table: str


@dataclasses.dataclass
class Tree:
    table: str
    children: "list[Tree]" = dataclasses.field(default_factory=list)


def within(kind):
    """Gives hints around a class, each with what makes its value, and the path to the class."""
    outer = dataclasses.make_dataclass("Outer", [("inner", kind)])
    model = create_model("Model", inner=(list[kind] | None, ...), __config__=ARBITRARY)
    nested = [
        (kind, lambda v: v, "$.x"),
        (kind | None, lambda v: v, "$.x"),
        (list[kind], lambda v: [v], "$.x[0]"),
        (tuple[int, kind], lambda v: [1, v], "$.x[1]"),
        (dict[str, kind], lambda v: {"a": v}, "$.x[...]"),
        (Annotated[list[kind], Field(min_length=1)], lambda v: [v], "$.x[0]"),
        (list[outer], lambda v: [{"inner": v}], "$.x[0].inner"),
    ]
    if kind in (Plain, Typed, Configured, Tree):
        nested.append((model, lambda v: {"inner": [v]}, "$.x.inner[0]"))
    return nested


ARBITRARY = ConfigDict(arbitrary_types_allowed=True)


@pytest.mark.parametrize("kind", [Plain, Typed, OfAttrs, Struct, Tagged, Named, Configured, Tree])
def test_unknown_key_is_refused_at_any_depth(kind):
    for hint, around, path in within(kind):
        assert got(hint, around({"table": "t"})) is not None
        with pytest.raises(errors.InvalidArgumentsError, match="unknown field `dryrun`") as refused:
            got(hint, around({"table": "t", "dryrun": True}))
        assert refused.value.path == f"{path}.dryrun"


def test_keys_of_a_typed_dict_may_be_any_text():
    odd = TypedDict("odd", {'q"\n': int})
    assert got(odd, {'q"\n': 1}) == {'q"\n': 1}
    with pytest.raises(errors.InvalidArgumentsError, match="unknown field `other`"):
        got(odd, {'q"\n': 1, "other": 2})


def test_schema_of_an_argument_says_so_and_that_of_a_result_does_not():
    @tool
    def same(x: Plain) -> Plain: ...

    with Harness(same) as tools:
        signature = tools._toolbox.tools["same"].signature
    assert json.loads(signature.input_schema)["$defs"]["Plain"]["additionalProperties"] is False
    assert "additionalProperties" not in json.loads(signature.output_schema)["$defs"]["Plain"]


def test_field_that_would_be_dropped_is_refused():
    @dataclasses.dataclass
    class Order:
        count: int
        total: int = dataclasses.field(init=False, default=0)

    class Pair(msgspec.Struct, array_like=True):
        a: int

    with pytest.raises(errors.InvalidArgumentsError, match="init=False"):
        got(Order, {"count": 1, "total": 5})
    with pytest.raises(errors.InvalidArgumentsError, match="at most length 1"):
        got(Pair, [1, 2])


def test_class_that_says_what_happens_to_other_keys_decides():
    class Open(TypedDict, extra_items=int):
        a: int

    class Lax(BaseModel):
        a: int

    class Ignoring(BaseModel, extra="ignore"):
        inner: Plain

    holder = dataclasses.make_dataclass("Holder", [("inner", Open)])
    assert got(Open, {"a": 1, "b": 2}) == {"a": 1, "b": 2}
    assert got(holder, {"inner": {"a": 1, "b": 2}}).inner == {"a": 1, "b": 2}
    assert got(Lax, {"a": 1, "b": 2}) == Lax(a=1)
    assert got(Ignoring, {"inner": {"table": "t", "b": 2}}).inner == Plain("t")
    assert got(Typed | dict[str, Any], {"table": "t", "b": 2}) == {"table": "t", "b": 2}
    with pytest.raises(errors.InvalidArgumentsError, match=r"\$\.x\.b"):
        got(Open, {"a": 1, "b": "2"})


def test_client_takes_a_result_with_further_fields():
    assert Decoder(Plain).decode(encode({"table": "t", "more": 1})) == Plain("t")


def test_items_of_a_subclass_of_list_are_checked():
    class Plains(list[Plain]): ...

    made = got(Plains, [{"table": "t"}])
    assert (type(made), made) == (Plains, [Plain("t")])


def logged(function):
    return functools.wraps(function)(lambda *args, **kwargs: function(*args, **kwargs))  # noqa: PLW0108


@pytest.mark.parametrize("decorate", [lambda f: f, logged, pydantic.validate_call])
@pytest.mark.parametrize(
    ("make", "part"),
    [
        (list, lambda d: d),
        (lambda: {"a": []}, lambda d: d["a"]),
        (lambda: (1, []), lambda d: d[1]),
        (collections.deque, lambda d: d),
        (lambda: Tree("t"), lambda d: d.children),
    ],
)
def test_each_call_gets_its_own_copy_of_a_default(make, part, decorate):
    def chat(text, history=make()):  # noqa: B008
        part(history).append(text)
        return list(part(history))

    with Harness(tool(decorate(chat))) as tools:
        assert [tools.call("chat", text=text) for text in "ab"] == [["a"], ["b"]]


def test_default_of_a_field_and_of_a_batch_is_copied_too():
    class Options(NamedTuple):
        tags: list[str] = []  # noqa: RUF012

    @attrs.define
    class More:
        tags: list[str] = []  # noqa: RUF008

    class Tools:
        @tool
        def tag(self, a: Options, b: More, out: io.BytesIO = io.BytesIO()) -> list[int]:  # noqa: B008
            for tags in a.tags, b.tags:
                tags.append("x")
            return [len(a.tags), len(b.tags), out.write(b"x") and out.tell()]

        @tool(batch=2)
        def grow(self, n: list[int], tags: list[list[int]] = []) -> list[int]:  # noqa: B006
            return [own.append(i) or len(own) for i, own in zip(n, tags, strict=True)]

    with Harness(Tools) as tools:
        assert [tools.call("tag", a={}, b={}) for _ in "ab"] == [[1, 1, 1]] * 2
        assert [tools.call("grow", n=1) for _ in "ab"] == [1, 1]


def test_default_of_an_adapter_for_the_elixir_project_is_copied():
    class Chat(BaseAdapter):
        @elixir_tool()
        def chat(self, text, history=[]):  # noqa: B006
            history.append(text)
            return history

    with Harness(Chat) as tools:
        assert [tools.call("chat", text=text) for text in "ab"] == [["a"], ["b"]]


class Sentinel:
    def __init__(self):
        self.name = "missing"


MISSING = Sentinel()


@pytest.mark.parametrize("default", [object(), MISSING, threading.Lock(), len, Path("a"), json])
def test_what_has_an_identity_or_cannot_change_is_shared(default):
    with Harness(tool(name="same")(lambda x=default: x is default)) as tools:
        assert tools.call("same") is True


class Colour(enum.Enum):
    RED = "red"


class Inner(BaseModel, strict=True):
    kind: Literal["inner"] = "inner"
    day: dt.date


class Strict(BaseModel, strict=True):
    id: uuid.UUID
    at: dt.datetime
    price: Decimal
    colour: Colour
    pair: tuple[int, int]
    tags: set[str]
    inner: list[Inner]
    count: int = 0
    sizes: list[int] = []
    wait: dt.timedelta | None = None


STRICT = {
    "id": str(uuid.UUID(int=1)),
    "at": "2020-01-02T03:04:05",
    "price": "1.50",
    "colour": "red",
    "pair": [1, 2],
    "tags": ["a"],
    "inner": [{"day": "2020-01-02"}],
    "wait": "PT1S",
}


class Other(BaseModel):
    kind: Literal["other"]


class Partly(BaseModel):
    inner: Inner
    day: dt.date = Field(strict=True)
    days: list[Annotated[dt.date, pydantic.Strict()]]
    count: int


class Days(RootModel[list[dt.date]], strict=True): ...


@pydantic.dataclasses.dataclass(config=ConfigDict(strict=True))
class StrictDataclass:
    day: dt.date


DAY = {"day": "2020-01-02"}


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Strict, STRICT),
        (list[Strict] | None, [STRICT]),
        (Partly, DAY | {"inner": DAY, "days": ["2020-01-02"], "count": "3"}),
        (Days, ["2020-01-02"]),
        (StrictDataclass, DAY),
        (Annotated[Inner | Other, Field(discriminator="kind")], DAY | {"kind": "inner"}),
    ],
)
def test_strict_model_takes_the_json_that_pydantic_takes(hint, value):
    assert got(hint, value) == pydantic.TypeAdapter(hint).validate_json(json.dumps(value))


@pytest.mark.parametrize(
    "wrong", [{"count": "3"}, {"count": 3.0}, {"sizes": [3.0]}, {"wait": 1}, {"at": 5}, {"id": "x"}]
)
def test_strict_model_refuses_what_needs_a_lax_conversion(wrong):
    with pytest.raises(errors.InvalidArgumentsError) as refused:
        got(Strict, STRICT | wrong)
    assert refused.value.path.startswith(f"$.x.{next(iter(wrong))}")


def test_type_that_a_class_gives_to_its_generic_base_is_checked():
    T = TypeVar("T")

    class Base(Generic[T]):
        @tool
        def names(self, items: list[T]) -> list[str]:
            return [type(item).__name__ for item in items]

    class Tools(Base[Plain]): ...

    with Harness(Tools) as tools:
        assert tools.call("names", items=[{"table": "t"}]) == ["Plain"]


@dataclasses.dataclass
class Line:
    n: int


class Entry(TypedDict):
    n: int


@pydantic.with_config(str_strip_whitespace=True)
class Stripped(TypedDict):
    n: int


def holding(hint, **config):
    return create_model("Holder", __config__=ConfigDict(**config), part=(hint, ...))


@pytest.mark.parametrize(
    "hint",
    [
        *(holding(kind) for kind in (Line, Entry, Stripped, Line | None)),
        holding(Line, extra="allow"),
        holding(Entry, extra="ignore"),
        holding(Annotated[Line, pydantic.BeforeValidator(lambda value: value)]),
        holding(create_model("Inner", n=(int, ...))),
        dict[str, Stripped],
        dict[str, Annotated[Line, pydantic.AfterValidator(lambda line: line)]],
    ],
)
def test_schema_refuses_an_unknown_key_just_where_the_check_does(hint):
    value = {"part": {"n": 1, "other": 2}}
    with Harness(taking(hint, [])) as tools:
        schema = json.loads(tools._toolbox.tools["take"].signature.input_schema)
        is_valid = jsonschema.Draft202012Validator(schema).is_valid
        assert is_valid({"x": {"part": {"n": 1}}})
        try:
            tools.call("take", x=value)
        except errors.InvalidArgumentsError:
            assert not is_valid({"x": value})
        else:
            assert is_valid({"x": value})


@pytest.mark.parametrize(
    ("hint", "is_closed"),
    [
        (Line, True),
        (Stripped, True),
        (holding(int, extra="forbid"), True),
        (holding(int), False),
        (int, False),
    ],
)
def test_type_of_an_input_says_whether_its_chunks_are_closed(hint, is_closed):
    with Harness(taking(Input[hint], [])) as tools:
        types = types_of(tools._toolbox.tools["take"].signature, aliases=False)
    assert json.loads(types)["input"].get("closed", False) == is_closed


def test_path_of_an_empty_key_has_brackets():
    with pytest.raises(errors.InvalidArgumentsError) as refused:
        got(list[Line], [{"n": 1, "": 2}])
    assert refused.value.path == "$.x[0]['']"


@dataclasses.dataclass
class Priced:
    n: int
    price: int = 0


@pytest.mark.parametrize(
    "rows",
    [
        [{"n": 1, "prize": 2}],
        [{"n": 1, "prize": 2}, {}],
        [{"n": 1, "price": 2}, {"n": 1, "prize": 2}],
    ],
)
def test_unknown_key_is_found_whatever_the_count_of_keys(rows):
    with pytest.raises(errors.InvalidArgumentsError, match="unknown field `prize`"):
        got(list[Priced], rows)
