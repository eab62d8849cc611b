"""Functions that return an instance of what they declare."""

import dataclasses
import datetime as dt
import enum
import ipaddress
import math
import uuid
from decimal import Decimal
from pathlib import PurePosixPath
from typing import Annotated, Any, Generic, NamedTuple, NotRequired, TypeVar
from zoneinfo import ZoneInfo

import pydantic.dataclasses
from pydantic import (
    AliasChoices,
    Base64Bytes,
    BaseModel,
    ConfigDict,
    Field,
    HttpUrl,
    Json,
    PlainSerializer,
    PrivateAttr,
    RootModel,
    SecretStr,
    SerializeAsAny,
    computed_field,
    field_serializer,
    model_serializer,
    with_config,
)
from pydantic.alias_generators import to_camel
from typing_extensions import TypedDict

from cases.bodies import Allowing, Cat, Dog, Image, Item, Page, Pet, Tags, Tree
from cases.calls import AS_FASTAPI, case, differs, good

T = TypeVar("T")
ALIASES = "aliases in a result"
NOON = dt.datetime(2024, 2, 29, 12, tzinfo=dt.timezone(dt.timedelta(hours=5.5)))


class User(BaseModel):
    name: str


class StoredUser(User):
    password_hash: str


ANN = StoredUser(name="ann", password_hash="5e88")


@case(good(item={"name": "a", "price": 1, "tags": ["x"], "images": [{"name": "i"}]}))
def echo(item: Item) -> Item:
    return item


@case()
def subclass() -> User:
    return ANN


@case()
async def subclass_inside() -> dict[str, list[User | None]]:
    return {"all": [ANN, None]}


@case(good(found=True), good(found=False))
def optional_model(found: bool) -> User | None:
    return ANN if found else None


@case()
def generic_page() -> Page[User]:
    return Page[User](items=[ANN], total=1)


@case()
def generic_without_parameter() -> Page[User]:
    return Page(items=[ANN], total=1)


@case()
def generic_of_subclass() -> Page[User]:
    return Page[StoredUser](items=[ANN], total=1)


@case()
def tree() -> Tree:
    return Tree(value=1, children=[Tree(value=2)])


@case()
def root_models() -> tuple[Tags, RootModel[dict[str, User]]]:
    return Tags(["a"]), RootModel[dict[str, User]]({"a": ANN})


@case()
def pets() -> list[Pet]:
    return [Dog(), Cat()]


@case()
def union_with_subclass() -> list[User | StoredUser | Image]:
    return [ANN, User(name="bob"), Image(name="i")]


class Team(BaseModel):
    lead: User
    anyone: SerializeAsAny[User]
    anything: Any


@case()
def serialize_as_any() -> Team:
    return Team(lead=ANN, anyone=ANN, anything={"at": NOON, "who": [ANN], "set": {1}})


class Profile(BaseModel):
    model_config = ConfigDict(alias_generator=to_camel, populate_by_name=True)
    first_name: str
    key: int = Field(validation_alias=AliasChoices("id", "key"), serialization_alias="_id")

    @computed_field
    def name_length(self) -> int:
        return len(self.first_name)


@case(differs(ALIASES, [{"first_name": "ann", "key": 1, "name_length": 3}]), with_knobs=AS_FASTAPI)
def aliases() -> list[Profile]:
    return [Profile(first_name="ann", key=1)]


@case(
    differs(ALIASES, {"user": {"first_name": "ann", "key": 1, "name_length": 3}}),
    with_knobs=AS_FASTAPI,
)
def aliases_undeclared() -> dict[str, Any]:
    return {"user": Profile(first_name="ann", key=1)}


class AlwaysAliased(BaseModel):
    model_config = ConfigDict(serialize_by_alias=True)
    sender: str = Field(alias="from")


@case()
def serialize_by_alias() -> AlwaysAliased:
    return AlwaysAliased(**{"from": "ann"})


class Account(BaseModel):
    name: str
    token: SecretStr
    salt: str = Field(exclude=True)
    note: str | None = Field(None, exclude_if=lambda note: note is None)
    _cache: str = PrivateAttr("private")

    @computed_field
    @property
    def initial(self) -> str:
        return self.name[0]


@case()
def hidden_fields() -> Account:
    return Account(name="ann", token="t0ken", salt="s")


@case()
def secret() -> SecretStr:
    return SecretStr("t0ken")


@case()
def undeclared_secret() -> dict[str, Any]:
    return {"token": SecretStr("t0ken"), "url": HttpUrl("https://example.com")}


class Event(BaseModel):
    at: dt.datetime
    tags: set[str]
    price: Annotated[Decimal, PlainSerializer(float, when_used="json")]
    until: dt.date | None = None

    @field_serializer("at")
    def timestamp(self, at: dt.datetime) -> int:
        return int(at.timestamp())

    @field_serializer("tags", mode="wrap")
    def joined(self, tags, handler) -> str:
        return ",".join(sorted(handler(tags)))

    @field_serializer("until", when_used="json-unless-none")
    def short(self, until: dt.date) -> str:
        return until.strftime("%d.%m.")


@case(good(until=None), good(until="2024-02-29"))
def field_serializers(until: dt.date | None = None) -> Event:
    return Event(at=NOON, tags={"b", "a"}, price=Decimal("1.50"), until=until)


class Version(BaseModel):
    major: int
    minor: int

    @model_serializer
    def text(self) -> str:
        return f"{self.major}.{self.minor}"


class Sparse(BaseModel):
    at: dt.datetime
    version: Version
    note: str | None = None

    @model_serializer(mode="wrap")
    def without_none(self, handler):
        return {key: value for key, value in handler(self).items() if value is not None}


@case()
def model_serializers() -> Sparse:
    return Sparse(at=NOON, version=Version(major=1, minor=2))


@case(differs("a serializer without a return hint", [2024]))
def annotated_serializer() -> list[Annotated[dt.date, PlainSerializer(lambda day: day.year)]]:
    return [NOON.date()]


class Legacy(BaseModel):
    model_config = ConfigDict(json_encoders={dt.datetime: lambda at: at.strftime("%Y/%m/%d")})
    at: dt.datetime


@case()
def json_encoders() -> Legacy:
    return Legacy(at=NOON)


class Terse(BaseModel):
    name: str
    note: str | None = None

    def model_dump(self, **options: Any) -> dict[str, Any]:
        return super().model_dump(**options | {"exclude_none": True})


@case(differs("a model that overrides `model_dump`", {"name": "a"}))
def own_model_dump() -> Terse:
    return Terse(name="a")


class Unit(enum.Enum):
    METRE = "m"


class Assorted(BaseModel):
    key: uuid.UUID = uuid.UUID(int=1)
    url: HttpUrl = HttpUrl("https://example.com")
    price: Decimal = Decimal("1.10")
    path: PurePosixPath = PurePosixPath("a/b")
    address: ipaddress.IPv4Address = ipaddress.IPv4Address("10.0.0.1")
    unit: Unit = Unit.METRE
    by_unit: dict[Unit, int] = {Unit.METRE: 1}
    by_day: dict[dt.date, frozenset[int]] = {NOON.date(): frozenset({1})}
    by_number: dict[int, tuple[int, str]] = {1: (1, "a")}
    parsed: Json[list[int]] = Field("[1]", validate_default=True)
    encoded: Base64Bytes = b"hi"


@case()
def assorted_fields() -> Assorted:
    return Assorted()


@case()
def assorted_values() -> tuple[uuid.UUID, Decimal, Unit, set[int], dict[int, dt.date], HttpUrl]:
    url = HttpUrl("https://example.com")
    return uuid.UUID(int=1), Decimal("1.10"), Unit.METRE, {1}, {1: NOON.date()}, url


class Moments(BaseModel):
    at: list[dt.datetime]
    clock: dt.time


@case()
def moments() -> Moments:
    return Moments(at=[NOON, NOON.replace(microsecond=250000)], clock=NOON.timetz())


@case()
def moments_in_utc() -> Moments:
    return Moments(at=[NOON.astimezone(dt.UTC)], clock=dt.time(8, 30, tzinfo=dt.UTC))


@case()
def time_in_a_zone() -> dt.datetime:
    return dt.datetime(2024, 2, 29, 12, 30, tzinfo=ZoneInfo("Europe/Berlin"))


@case()
def naive_time() -> dt.datetime:
    return NOON.replace(tzinfo=None)


class Job(BaseModel):
    took: dt.timedelta | None = None
    score: float | None = None
    log: bytes | None = None


@case(differs("`timedelta` in a result", {"took": 90, "score": None, "log": None}))
def duration() -> Job:
    return Job(took=dt.timedelta(seconds=90))


@case(differs("NaN and infinities in a result", {"took": None, "score": "NaN", "log": None}))
def not_a_number() -> Job:
    return Job(score=math.nan)


@case(differs("`bytes`", {"took": None, "score": None, "log": "aGk="}))
def bytes_field() -> Job:
    return Job(log=b"hi")


@case()
def extras() -> Allowing:
    return Allowing(name="a", at=NOON, user=User(name="b"))


@dataclasses.dataclass
class Shelf:
    owner: User
    since: dt.date
    code: Annotated[str, Field(exclude=True)] = "1234"
    shelf_id: Annotated[int, Field(serialization_alias="shelfId")] = 1


@case(
    differs(ALIASES, {"owner": {"name": "ann"}, "since": "2024-02-29", "shelf_id": 1}),
    with_knobs=AS_FASTAPI,
)
def dataclass_result() -> Shelf:
    return Shelf(ANN, NOON.date())


@dataclasses.dataclass
class Square:
    side: int
    pin: str = "1234"

    @computed_field
    def area(self) -> int:
        return self.side**2

    @field_serializer("pin")
    def masked(self, pin: str) -> str:
        return "*" * len(pin)


@case()
def dataclass_with_decorators() -> Square:
    return Square(2)


@pydantic.dataclasses.dataclass(config=ConfigDict(alias_generator=to_camel, populate_by_name=True))
class Parcel:
    net_weight: float


@case(differs(ALIASES, {"net_weight": 1.5}), with_knobs=AS_FASTAPI)
def pydantic_dataclass_result() -> Parcel:
    return Parcel(net_weight=1.5)


@dataclasses.dataclass
class Envelope(Generic[T]):
    data: T


@case()
def generic_dataclass() -> Envelope[User]:
    return Envelope(ANN)


class Summary(TypedDict):
    user: User
    count: NotRequired[int]


@case()
def typed_dict_result() -> Summary:
    return {"user": ANN, "internal": 1}


@with_config(ConfigDict(alias_generator=to_camel, populate_by_name=True))
class Totals(TypedDict):
    line_count: int


@case(differs(ALIASES, {"line_count": 1}), with_knobs=AS_FASTAPI)
def configured_typed_dict() -> Totals:
    return {"line_count": 1}


class Span(NamedTuple):
    start: int
    end: int


@case(differs("`NamedTuple` in a result", {"start": 1, "end": 2}))
def named_tuple_result() -> Span:
    return Span(1, 2)


@case()
def without_hint():
    return {"user": ANN, "at": NOON.date(), "unit": Unit.METRE}


@case(differs("the hint `BaseModel`", {"name": "bob"}))
def any_model() -> BaseModel:
    return User(name="bob")


class Gallery(BaseModel):
    items: list[Image] | list[User] | list[StoredUser]


@case()
def union_of_lists() -> Gallery:
    return Gallery(items=[ANN])


class Club(BaseModel):
    members: list[User] = []


@case(differs("a field that was assigned without validation", {"members": [{"name": "ann"}]}))
def assigned_field() -> Club:
    club = Club()
    club.members = (ANN,)
    return club


@case()
def nothing() -> None:
    return None
