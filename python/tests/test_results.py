"""Results by their declared type: what HTTP and MCP get, the knobs, and the output schema."""

import collections
import dataclasses
import datetime as dt
import decimal
import enum
import json
import types
import uuid
import zoneinfo
from collections.abc import Iterable, Iterator, Sequence
from types import SimpleNamespace
from typing import Annotated, Any, Generic, Literal, NamedTuple, NotRequired, TypeVar

import attrs
import jsonschema
import msgspec
import numpy as np
import pydantic
import pytest
import scipy.sparse
from pydantic import BaseModel, ConfigDict, Field, PlainSerializer, RootModel
from pydantic.alias_generators import to_camel
from typing_extensions import TypedDict

from snakepit import File, errors, tool
from snakepit._adapter import collect
from snakepit._values.codec import JSON
from snakepit.testing import Harness

T = TypeVar("T")
ANN = {"name": "ann"}
ROW = {"name": "ann", "password_hash": "secret"}


def giving(hint, value):
    def give(): return value  # fmt: skip

    give.__annotations__ = {"return": hint}
    return tool(give)


def result(hint, value, **options):
    with Harness(giving(hint, value), **options) as tools:
        return tools.call("give")


def schema_of(hint, *, aliases=False):
    signature = collect(giving(hint, None)).tools["give"].signature
    return json.loads(signature.result.schema(aliases=aliases) or "{}")


def sent(hint, value, *, aliases=False):
    """Gives the JSON that HTTP sends, which must fit the published schema."""
    got = result(hint, value, declared=True, result_aliases=aliases)
    as_json = json.loads(JSON.encode(got, strict=False))
    jsonschema.validate(as_json, schema_of(hint, aliases=aliases))
    return as_json


class UserOut(BaseModel):
    name: str


class UserInDB(UserOut):
    password_hash: str


class UserIn(BaseModel):
    name: str
    password_hash: str


@dataclasses.dataclass
class DataOut:
    name: str


@dataclasses.dataclass
class DataInDB(DataOut):
    password_hash: str


@pydantic.dataclasses.dataclass
class CheckedOut:
    name: str


@pydantic.dataclasses.dataclass
class CheckedInDB(CheckedOut):
    password_hash: str


class StructOut(msgspec.Struct):
    name: str


class StructInDB(StructOut):
    password_hash: str


@attrs.define
class AttrsOut:
    name: str


@attrs.define
class AttrsInDB(AttrsOut):
    password_hash: str


class DictOut(TypedDict):
    name: str


class TupleOut(NamedTuple):
    name: str


Row = collections.namedtuple("Row", ROW)
DECLARED = [UserOut, DataOut, CheckedOut, StructOut, AttrsOut, DictOut, TupleOut]
SOURCES = [UserInDB, UserIn, DataInDB, CheckedInDB, StructInDB, AttrsInDB, Row]
SOURCES += [dict, collections.OrderedDict, types.SimpleNamespace]


@pytest.mark.parametrize("kind", DECLARED)
def test_result_has_the_declared_fields_whatever_the_tool_returns(kind):
    for source in SOURCES:
        assert sent(kind, source(**ROW)) == ANN, source


@pytest.mark.parametrize("kind", DECLARED)
def test_fields_are_filtered_in_every_container(kind):
    for user in (UserInDB(**ROW), DataInDB(**ROW), ROW):
        assert sent(list[kind], [user]) == [ANN]
        assert sent(Sequence[kind], collections.deque([user])) == [ANN]
        assert sent(dict[int, list[kind | None]], {1: [user, None]}) == {"1": [ANN, None]}
        assert sent(tuple[int, kind], (1, user)) == [1, ANN]
        assert sent(Annotated[kind, Field(description="a user")], user) == ANN
        assert sent(str | kind | list[kind], user) == ANN
        assert sent(str | kind | list[kind], [user]) == [ANN]


def test_each_way_to_run_a_tool_filters():
    @tool
    def chunks() -> Iterator[UserOut]:
        yield UserInDB(**ROW)

    @tool
    async def later() -> UserOut:
        return UserInDB(**ROW)

    @tool(batch=4)
    def batched(n: list[int]) -> list[UserOut]:
        return [UserInDB(**ROW) for _ in n]

    @tool(cache=8)
    def cached() -> UserOut:
        return UserInDB(**ROW)

    with Harness(chunks, declared=True) as tools:
        assert tools.call("chunks") == [ANN]
        assert list(tools.stream("chunks")) == [ANN]
    with Harness(later, declared=True) as tools:
        assert tools.call("later") == ANN
    with Harness(batched, declared=True) as tools:
        assert tools.call("batched", n=1) == ANN
    with Harness(cached) as tools:
        assert tools.call("cached") == tools.call("cached") == ANN


def test_cache_keeps_the_forms_apart():
    @tool(cache=8)
    def cached() -> Annotated[str, pydantic.PlainSerializer(lambda _: "*", when_used="json")]:
        return "4111"

    with Harness(cached) as tools:
        assert tools.call("cached") == "4111"
        tools._declared = True
        assert tools.call("cached") == "*"


def test_result_that_contains_itself_is_refused():
    order = Order(1)
    order.parent = order
    with pytest.raises(errors.InvalidResultError, match=r"contains itself|Circular"):
        result(Order, order)


class Team(BaseModel):
    lead: UserOut
    members: list[UserOut | str] = []
    deputy: "Team | None" = None


class Page(BaseModel, Generic[T]):
    items: list[T]


def test_fields_are_filtered_inside_models_also_where_nothing_was_validated():
    want = {"lead": ANN, "members": [ANN, "bob"], "deputy": None}
    for user in (UserInDB(**ROW), UserIn(**ROW), ROW):
        team = Team.model_construct(lead=user, members=[user, "bob"])
        assert sent(Team, team) == want
        assert sent(Team, Team.model_construct(lead=user, deputy=team))["deputy"] == want
    assert sent(Page[UserOut], Page(items=[UserInDB(**ROW)])) == {"items": [ANN]}
    assert sent(RootModel[list[UserOut]], [ROW]) == [ANN]


class Cat(BaseModel):
    name: str


class Dog(BaseModel):
    name: str
    tricks: int = 0


class Puppy(Dog):
    owner: str = "secret"


class Ok(TypedDict):
    kind: Literal["ok"]
    value: NotRequired[int]


class Failed(TypedDict):
    kind: Literal["failed"]
    why: str


def test_union_takes_the_option_that_is_nearest():
    rex = {"name": "rex", "tricks": 2}
    assert sent(Cat | Dog, Puppy(**rex)) == rex
    assert sent(Cat | Dog, rex) == rex
    assert sent(list[Cat] | list[Dog], [Dog(**rex)]) == [rex]
    assert sent(Page[Cat | Dog], Page[Cat | Dog](items=[Puppy(**rex)])) == {"items": [rex]}
    assert sent(Cat | dict[str, Any], rex) == {"name": "rex"}
    assert sent(Cat | dict[str, Any], {"error": "gone"}) == {"error": "gone"}
    failed = {"kind": "failed", "why": "no"}
    assert sent(Ok | Failed, failed | {"trace": "secret"}) == failed


@pytest.mark.parametrize("check", [False, True])
@pytest.mark.parametrize("kind", DECLARED)
def test_value_that_is_another_thing_is_refused(kind, check):
    others = [(kind, {"error": "x"}), (kind, [ROW]), (list[kind], ROW), (list[kind], ["gone"])]
    for hint, value in others if check else others[2:]:
        with pytest.raises(errors.InvalidResultError, match="give doesn't fit its hint"):
            result(hint, value, declared=True, check_results=check)


@pytest.mark.parametrize("kind", DECLARED)
def test_without_the_check_only_pydantic_refuses_a_field_of_a_wrong_type(kind):
    unchecked = {"declared": True, "check_results": False}
    row = SimpleNamespace(**ROW | {"name": 5})
    assert result(kind, None, **unchecked) is None
    if kind in (UserOut, CheckedOut):
        with pytest.raises(errors.InvalidResultError, match=r"valid string at \$\.name"):
            result(kind, row, **unchecked)
    else:
        assert result(kind, row, **unchecked) == {"name": 5}


class Account(BaseModel):
    card: str
    since: dt.datetime
    token: str = Field(default="secret", exclude=True)
    key: pydantic.SecretStr = pydantic.SecretStr("secret")
    cents: Annotated[int, PlainSerializer(lambda n: n / 100, float, when_used="json")] = 150

    @pydantic.field_serializer("card", when_used="json")
    def masked(self, card) -> str:
        return "*" + card[-4:]

    @pydantic.field_serializer("since", mode="wrap")
    def day(self, since, handler, info):
        return handler(since)[:10] if info.mode_is_json() else since

    @pydantic.computed_field
    @property
    def year(self) -> int:
        return self.since.year


def test_serializers_for_json_apply_with_and_without_a_hint():
    account = Account(card="12345678", since=dt.datetime(2024, 2, 29))
    want = {"card": "*5678", "since": "2024-02-29", "key": "*" * 10, "cents": 1.5, "year": 2024}
    assert sent(Account, account) == want
    assert sent(Any, {"a": [account]}) == {"a": [want]}
    assert sent(Page[Any], Page[Any](items=[account])) == {"items": [want]}
    assert sent(list[Annotated[float, PlainSerializer(round, int)]], [1.4]) == [1]


def test_schema_is_the_serialization_schema():
    schema = schema_of(Account)
    assert schema["required"] == ["card", "since", "year"]
    assert list(schema["properties"]) == ["card", "since", "key", "cents", "year"]
    assert schema["properties"]["cents"]["anyOf"][0] == {"type": "number"}
    assert "type" not in schema["properties"]["since"]  # its serializer has no return hint
    assert schema_of(Page[dt.datetime])["properties"]["items"]["items"]["format"] == "date-time"


class Colour(enum.Enum):
    RED = "red"


FORMS = [
    dt.datetime(2024, 2, 29, 12, 30, tzinfo=dt.UTC),
    dt.datetime(2024, 2, 29, 12, 30, 0, 500, zoneinfo.ZoneInfo("Europe/Berlin")),
    dt.date(2024, 2, 29),
    dt.time(12, 30),
    dt.timedelta(seconds=90),
    b"\xff\xfe>",
    float("nan"),
    float("-inf"),
    1 + 2j,
    decimal.Decimal("1.50"),
    uuid.UUID(int=7),
    Colour.RED,
    2**80,
]
TEXTS = ["2024-02-29T12:30:00Z", "2024-02-29T12:30:00.000500+01:00"]
TEXTS += ["2024-02-29", "12:30:00", 90.0, "//4+", "NaN", "-Infinity", {"real": 1.0, "imag": 2.0}]
TEXTS += ["1.50", str(uuid.UUID(int=7)), "red", 2**80]


@pytest.mark.parametrize(("value", "want"), list(zip(FORMS, TEXTS, strict=True)), ids=str)
def test_json_forms_of_the_manual_stay_inside_models(value, want):
    for hint in (type(value), UserOut | type(value), Any):
        assert sent(Page[hint], Page[hint](items=[value])) == {"items": [want]}

    class Open(BaseModel, extra="allow"):
        @pydantic.model_serializer(mode="wrap")
        def upper(self, handler):
            return {key.upper(): item for key, item in handler(self).items()}

    assert sent(Open, Open(x=value)) == {"X": want}


class Picture(BaseModel, arbitrary_types_allowed=True):
    pixels: np.ndarray
    anything: Any = None


def test_what_pydantic_has_no_json_for_is_encoded_as_everywhere():
    picture = Picture(
        pixels=np.ones(2, np.float32), anything={(1, 2): scipy.sparse.dok_array((1, 1))}
    )
    got = result(Picture, picture, declared=True)
    assert got["pixels"].dtype == np.float32
    assert got["anything"][1, 2]["shape"] == [1, 1]
    assert schema_of(Picture)["required"] == ["pixels"]


def test_files_stay_files():
    assert result(RootModel[bytes], RootModel[bytes](b"\xff"), declared=True) == b"\xff"
    assert result(File, File("a", b"\xff"), declared=True) == {"$file": "a", "content": b"\xff"}


def test_authors_own_model_dump_still_decides():
    class Careful(UserIn):
        def model_dump(self, **options):
            return super().model_dump(exclude={"password_hash"}, **options)

    class Stored(Careful):
        salt: str = "secret"

    assert sent(Careful, Careful(**ROW)) == ANN
    assert sent(Careful, Stored(**ROW)) == ANN
    assert sent(Careful, ROW) == ANN


@dataclasses.dataclass
class Order:
    number: Annotated[int, Field(serialization_alias="no")]
    token: Annotated[str, Field(exclude=True)] = "secret"  # noqa: S105
    total: int = dataclasses.field(init=False, default=3)
    parent: "Order | None" = None


def test_dataclass_has_its_fields_without_init_and_not_its_excluded_ones():
    assert sent(Order, Order(1)) == {"number": 1, "total": 3, "parent": None}
    assert sent(Order, Order(1), aliases=True) == {"no": 1, "total": 3, "parent": None}
    assert list(schema_of(Order)["$defs"]["Order"]["properties"]) == ["number", "total", "parent"]


def test_field_with_an_unreadable_hint_leaves_the_filter_on():
    @dataclasses.dataclass
    class Odd:
        name: "Nowhere"  # noqa: F821

    assert sent(Odd, ROW) == ANN


class Person(BaseModel):
    model_config = ConfigDict(alias_generator=to_camel, populate_by_name=True)
    first_name: str


def test_aliases_are_a_knob_or_the_models_own_choice():
    class Always(Person, serialize_by_alias=True):
        pass

    person = Person(first_name="ann")
    assert sent(Person, person) == {"first_name": "ann"}
    assert sent(Person, person, aliases=True) == {"firstName": "ann"}
    assert result(Any, [person], result_aliases=True) == [{"firstName": "ann"}]
    assert sent(Always, Always(first_name="ann")) == {"firstName": "ann"}


@pytest.mark.parametrize(
    ("hint", "value", "path"),
    [
        (int, "abc", "$"),
        (None, 5, "$"),
        (list[int], [1, None], "$[1]"),
        (Annotated[int, Field(gt=0)], 0, "$"),
        (DataOut, DataOut(5), "$.name"),
        (dict[str, UserOut], {"a": {}}, "$[...].name"),
        (UserOut | None, {"name": 5}, "$.name"),
        (tuple[int, int], (1,), "$[1]"),
    ],
)
@pytest.mark.parametrize("declared", [False, True])
def test_check_results_refuses_a_misfit_through_every_door(hint, value, path, declared):
    with pytest.raises(errors.InvalidResultError) as raised:
        result(hint, value, check_results=True, declared=declared)
    assert raised.value.path == path


def test_check_results_changes_no_result_that_fits():
    fitting = [(float, 1), (UserOut, ANN), (list[float], [1.5, np.float32(2)]), (Any, 5)]
    for hint, value in fitting:
        assert result(hint, value, check_results=True) == value
    assert result(str, enum.StrEnum("E", "a").a, check_results=True) == "a"


class Contact(BaseModel):
    name: str
    email: str = ""


class Excluding(Contact):
    email: str = Field(exclude=True)


class Masking(Contact):
    @pydantic.field_serializer("email")
    def mask(self, _):
        return "***"


class MaskingByHint(Contact):
    email: Annotated[str, PlainSerializer(lambda _: "***")]


class MaskingAll(Contact):
    @pydantic.model_serializer
    def mask(self):
        return {"name": self.name, "email": "***", "password_hash": "secret"}


class Unrelated(BaseModel):
    name: str
    email: Annotated[str, PlainSerializer(lambda _: "***")]


class UnrelatedWithOwnDump(BaseModel):
    name: str
    email: str

    def model_dump(self, **_):
        return {"name": self.name, "email": "***"}


@dataclasses.dataclass
class PlainContact:
    name: str
    email: str = ""


@pytest.mark.parametrize("hint", [Contact, PlainContact])
@pytest.mark.parametrize(
    "kind", [Excluding, Masking, MaskingByHint, MaskingAll, Unrelated, UnrelatedWithOwnDump]
)
def test_what_the_values_own_class_hides_stays_hidden(hint, kind):
    value = kind(name="ann", email="secret")
    (got,) = result(list[hint], [value], declared=True)
    assert got.pop("email", "") == ("" if kind is Excluding else "***")
    assert (got, value.email) == (ANN, "secret")


def test_field_that_two_classes_serialize_in_different_ways_is_refused():
    class Inheriting(Masking):
        token: int = 1

    class Overriding(Masking):
        @pydantic.field_serializer("email")
        def mask(self, _):
            return "?"

    assert sent(Masking, Inheriting(name="ann")) == ANN | {"email": "***"}
    with pytest.raises(errors.InvalidResultError, match="Overriding and Masking serialize `email`"):
        result(Masking, Overriding(name="ann"), declared=True)


@pytest.mark.parametrize("yields", [True, False])
@pytest.mark.parametrize(
    "hint",
    [UserOut, list[UserOut], list[UserOut] | None, Iterable[UserOut], tuple[UserOut, ...]],
    ids=str,
)
def test_generator_under_another_hint_has_its_items_filtered(hint, yields):
    def generate():
        yield UserInDB(**ROW)

    def give():
        return generate()

    function = generate if yields else give
    function.__annotations__ = {"return": hint}
    with Harness(tool(name="give")(function), declared=True) as tools:
        assert tools.call("give") == [ANN]


def test_generator_may_yield_the_lists_that_its_hint_names():
    @tool
    def pages() -> list[UserOut]:
        yield [UserInDB(**ROW)]

    with Harness(pages, declared=True, check_results=True) as tools:
        assert list(tools.stream("pages")) == [[ANN]]


def test_plain_scalar_still_meets_its_serializer_and_the_check():
    assert sent(Annotated[str, PlainSerializer(lambda _: "***")], "secret") == "***"
    assert sent(str, "text") == "text"
    with pytest.raises(errors.InvalidResultError):
        result(int, "text", declared=True, check_results=True)
