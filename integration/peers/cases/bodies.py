"""Models as arguments. Each function answers with what it has received."""

import datetime as dt
import enum
import uuid
from decimal import Decimal
from typing import Annotated, Any, Generic, Literal, Self, TypeVar

import pydantic.dataclasses
from pydantic import (
    AliasChoices,
    AliasPath,
    Base64Bytes,
    Base64Str,
    BaseModel,
    ConfigDict,
    Discriminator,
    Field,
    RootModel,
    SecretStr,
    Tag,
    field_validator,
    model_validator,
)
from pydantic.alias_generators import to_camel

from cases.calls import bad, case, differs, good, seen

T = TypeVar("T")
OWN_NAME = "a field's own name beside its alias"


class Image(BaseModel):
    name: str


class Item(BaseModel):
    name: str
    price: float = Field(gt=0)
    tax: float | None = None
    tags: set[str] = set()
    images: list[Image] = []


@case(
    good(item={"name": "a", "price": 1}),
    good(item={"name": "a", "price": "1.5", "tax": None, "tags": ["x", "x"], "other": 1}),
    good(item={"name": "a", "price": 1, "images": [{"name": "i"}]}, more={"k": [{"name": "j"}]}),
    bad(item={"name": "a", "price": 0}),
    bad(item={"name": "a", "price": 1, "images": [{}]}),
    bad(item='{"name": "a", "price": 1}'),
    bad(item=[]),
)
def nested(item: Item, more: dict[str, list[Image]] | None = None) -> str:
    return seen(item, more)


class Page(BaseModel, Generic[T]):
    items: list[T]
    total: int = 0


@case(good(page={"items": [{"name": "a"}]}), bad(page={"items": [1]}))
def generic(page: Page[Image]) -> str:
    return seen(page)


class Tree(BaseModel):
    value: int
    children: list["Tree"] = []


@case(
    good(tree={"value": 1, "children": [{"value": 2, "children": [{"value": 3}]}]}),
    bad(tree={"value": 1, "children": [{}]}),
)
def recursive(tree: Tree) -> str:
    return seen(tree)


class Tags(RootModel[list[str]]):
    pass


@case(good(tags=["a"], counts={"a": 1}), bad(tags={"root": ["a"]}, counts={}))
def root(tags: Tags, counts: RootModel[dict[str, int]]) -> str:
    return seen(tags, counts)


class Cat(BaseModel):
    kind: Literal["cat"] = "cat"
    lives: int = 9


class Dog(BaseModel):
    kind: Literal["dog"] = "dog"
    barks: bool = True


Pet = Annotated[Cat | Dog, Field(discriminator="kind")]


@case(
    good(pets=[{"kind": "dog"}, {"kind": "cat", "lives": 1}]),
    bad(pets=[{}]),
    bad(pets=[{"kind": "eel"}]),
)
def discriminated(pets: list[Pet]) -> str:
    return seen(pets)


def _kind_of(pet: Any) -> str:
    return "dog" if "barks" in dict(pet) else "cat"


@case(good(pet={"barks": False}), good(pet={}), bad(pet={"barks": []}))
def discriminated_by_function(
    pet: Annotated[
        Annotated[Cat, Tag("cat")] | Annotated[Dog, Tag("dog")], Discriminator(_kind_of)
    ],
) -> str:
    return seen(pet)


class Photo(Image):
    width: int


@case(
    good(image={"name": "a"}, pet={"lives": 1}),
    good(image={"name": "a", "width": 2}, pet={"barks": False}),
    bad(image={}, pet={}),
)
def union_of_models(image: Image | Photo, pet: Cat | Dog) -> str:
    return seen(image, pet)


@case(good(value={"name": "a"}), good(value={"name": "a", "other": 1}), good(value={"other": 1}))
def model_or_dict(value: Image | dict[str, Any]) -> str:
    return seen(value)


class Camel(BaseModel):
    model_config = ConfigDict(alias_generator=to_camel, populate_by_name=True)
    first_name: str


@case(good(user={"firstName": "a"}), good(user={"first_name": "a"}), bad(user={"FirstName": "a"}))
def alias_generator(user: Camel) -> str:
    return seen(user)


class Imported(BaseModel):
    key: int = Field(validation_alias=AliasChoices("id", "_id"))
    city: str = Field("", validation_alias=AliasPath("address", "city"))


@case(
    good(row={"_id": 1, "address": {"city": "Oslo"}}),
    differs(OWN_NAME, "Imported(key=1, city=''; set: key)", row={"key": 1}),
)
def alias_choices(row: Imported) -> str:
    return seen(row)


class Forbidding(BaseModel):
    model_config = ConfigDict(extra="forbid", str_strip_whitespace=True, frozen=True)
    name: str


class Allowing(BaseModel):
    model_config = ConfigDict(extra="allow")
    name: str


@case(
    good(a={"name": " a "}, b={"name": "b", "x": [1]}),
    bad(a={"name": "a", "x": 1}, b={"name": "b"}),
)
def extra_fields(a: Forbidding, b: Allowing) -> str:
    return seen(a, b)


class Signup(BaseModel):
    name: str
    password: SecretStr
    again: SecretStr

    @field_validator("name")
    @classmethod
    def titled(cls, name: str) -> str:
        return name.title()

    @model_validator(mode="before")
    @classmethod
    def with_default(cls, data: dict[str, Any]) -> dict[str, Any]:
        return {"again": data.get("password")} | data

    @model_validator(mode="after")
    def matching(self) -> Self:
        if self.password != self.again:
            raise ValueError("the passwords differ")
        return self


@case(
    good(form={"name": "ann", "password": "p"}),
    bad(form={"name": "a", "password": "p", "again": "q"}),
)
def validators(form: Signup) -> str:
    return seen(form)


class Exact(BaseModel):
    model_config = ConfigDict(strict=True)
    n: int
    day: dt.date | None = None


@case(
    good(x={"n": 1}),
    bad(x={"n": "1"}),
    bad(x={"n": 1.0}),
    differs(
        "the text of a date for a strict model",
        "Exact(n=1, day=date(2024-02-29); set: day n)",
        x={"n": 1, "day": "2024-02-29"},
    ),
)
def strict_model(x: Exact) -> str:
    return seen(x)


class Status(enum.Enum):
    OPEN = "open"


class Order(BaseModel):
    model_config = ConfigDict(use_enum_values=True)
    key: uuid.UUID = uuid.UUID(int=0)
    status: Status = Field(Status.OPEN, validate_default=True)
    at: dt.datetime | None = None
    total: Decimal = Decimal(0)
    wait: dt.timedelta = dt.timedelta(0)
    lines: dict[int, tuple[str, int]] = Field(default_factory=dict)


@case(
    good(order={}),
    good(order={"at": 1700000000, "total": 0.1, "wait": "PT1M", "lines": {"1": ["a", "2"]}}),
    bad(order={"status": "shut"}),
)
def rich_fields(order: Order) -> str:
    return seen(order)


class Upload(BaseModel):
    raw: bytes = b""
    data: Base64Bytes = b""
    text: Base64Str = ""
    parts: list[Base64Bytes] = []


class Attachment(BaseModel):
    model_config = ConfigDict(val_json_bytes="base64", alias_generator=to_camel)
    file_data: bytes


class Mail(BaseModel):
    attachment: Attachment
    upload: Upload


@case(
    good(upload={"data": "YUdrPQ==", "text": "aGk=", "parts": ["aGk="]}),
    good(upload={"data": "aGk="}),
    differs(
        "`bytes`",
        "Upload(raw=b'hi', data=b'', text='', parts=list(); set: raw)",
        upload={"raw": "aGk="},
    ),
)
def base64_fields(upload: Upload) -> str:
    return seen(upload)


@case(good(data="aGk="), good(data="YUdrPQ=="))
def base64_parameter(data: Base64Bytes) -> str:
    return seen(data)


class Scan(BaseModel):
    model_config = ConfigDict(alias_generator=to_camel)
    file_data: bytes


@case(differs("`bytes`", "b'hi'", scan={"fileData": "aGk="}))
def aliased_bytes(scan: Scan) -> str:
    return seen(scan.file_data)


@case(good(mail={"attachment": {"fileData": "aGk="}, "upload": {"data": "aGk="}}))
def nested_base64(mail: Mail) -> str:
    return seen(mail)


@pydantic.dataclasses.dataclass(config=ConfigDict(extra="forbid"))
class Size:
    width: int = Field(gt=0)
    unit: str = "cm"


@case(good(size={"width": "1"}), bad(size={"width": 0}), bad(size={"width": 1, "x": 1}))
def pydantic_dataclass(size: Size) -> str:
    return seen(size)


BLANK = Image(name="blank")


@case(good(), good(item={"name": "blank"}))
def model_as_default(item: Image = BLANK) -> bool:
    return item is BLANK
