"""Functions that return a dict, a database row or another object for what they declare."""

import dataclasses
import datetime as dt
from decimal import Decimal
from types import SimpleNamespace
from typing import Any

import sqlalchemy as sql
from pydantic import (
    BaseModel,
    ConfigDict,
    Field,
    SecretStr,
    computed_field,
    field_validator,
)
from sqlalchemy import orm
from typing_extensions import TypedDict

from cases.bodies import Cat, Dog, Image, Page, Pet, Photo
from cases.calls import case, differs, failing, good
from cases.responses import ANN, User

OTHER = "a dict or an object in a model's place"
WRONG = "a result that doesn't fit its hint"


@case(differs(OTHER, {"name": "ann"}))
def dict_for_model() -> User:
    return {"name": "ann", "password_hash": "5e88"}


class UserIn(BaseModel):
    name: str
    password: str


@case(good(user={"name": "ann", "password": "p"}))
def other_model(user: UserIn) -> User:
    return user


class Product(BaseModel):
    key: int = Field(validation_alias="_id")
    price: Decimal
    token: SecretStr = SecretStr("")
    tags: list[str] = []

    @field_validator("tags", mode="before")
    @classmethod
    def split(cls, tags: str) -> list[str]:
        return tags.split(",")

    @computed_field
    def doubled(self) -> Decimal:
        return 2 * self.price


PRODUCT = {"price": "1.5", "token": "**********", "tags": ["a", "b"], "doubled": "3.0"}


@case(differs(OTHER, {"key": 7} | PRODUCT))
def document() -> Product:
    return {"_id": "7", "price": 1.5, "token": "t0ken", "tags": "a,b", "cost": 1}


@case(differs(OTHER, {"items": [{"name": "ann"}], "total": 0}))
def dict_for_generic() -> Page[User]:
    return {"items": [SimpleNamespace(name="ann", password_hash="5e88")]}


@case(differs(OTHER, [{"kind": "dog", "barks": True}]))
def dict_for_discriminated() -> list[Pet]:
    return [{"kind": "dog", "owner": "ann"}]


@case(differs(OTHER, [{"name": "a", "width": 2}, {"kind": "dog", "barks": False}]))
def dict_for_union() -> tuple[Image | Photo, Cat | Dog]:
    return {"name": "a", "width": 2, "path": "/a"}, {"barks": False}


class Table(orm.DeclarativeBase):
    pass


class AuthorRow(Table):
    __tablename__ = "authors"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    name: orm.Mapped[str]
    password_hash: orm.Mapped[str]
    books: orm.Mapped[list["BookRow"]] = orm.relationship(back_populates="author")


class BookRow(Table):
    __tablename__ = "books"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    title: orm.Mapped[str]
    author_id: orm.Mapped[int] = orm.mapped_column(sql.ForeignKey("authors.id"))
    author: orm.Mapped[AuthorRow] = orm.relationship(back_populates="books")

    def to_dict(self) -> dict[str, Any]:
        return {"id": self.id}


class Book(BaseModel):
    model_config = ConfigDict(from_attributes=True)
    title: str


class Author(BaseModel):
    model_config = ConfigDict(from_attributes=True)
    name: str
    books: list[Book]


def _author() -> AuthorRow:
    return AuthorRow(id=1, name="ann", password_hash="5e88", books=[BookRow(id=2, title="Tea")])


@case()
def orm_objects() -> list[Author]:
    return [_author()]


@case()
def orm_object_with_to_dict() -> Book:
    return _author().books[0]


def _query(read: Any) -> Any:
    engine = sql.create_engine("sqlite://")
    with engine.connect() as connection:
        found = read(connection.execute(sql.text("select 'ann' as name, '5e88' as password_hash")))
    engine.dispose()
    return found


@case(differs(OTHER, [{"name": "ann"}]))
def rows() -> list[User]:
    return _query(lambda result: result.all())


@case(differs(OTHER, [{"name": "ann"}]))
def row_mappings() -> list[User]:
    return _query(lambda result: result.mappings().all())


@case(differs("an iterator in a list's place", [{"name": "ann"}]))
def lazy_for_list() -> list[User]:
    return filter(None, [ANN])


@dataclasses.dataclass
class Note:
    text: str
    day: dt.date
    pinned: bool = False
    tags: list[str] = dataclasses.field(default_factory=list)


@case(differs(OTHER, {"text": "a", "day": "2024-02-29", "pinned": False, "tags": []}))
def dict_for_dataclass() -> Note:
    return {"text": "a", "day": dt.date(2024, 2, 29), "internal": 1}


class Login(TypedDict):
    token: SecretStr


@case(differs(OTHER, {"token": "**********"}))
def text_for_secret() -> Login:
    return {"token": "t0ken"}


@case(failing())
def missing_field() -> User:
    return {"title": "Tea"}


@case(failing())
def empty_for_model() -> User:
    return {}


@case(differs(WRONG, 7))
def text_for_number() -> int:
    return "7"


@case(failing())
def none_for_model() -> User:
    return None


@case(failing())
def wrong_field() -> User:
    return {"name": 7}


@case(failing())
def dict_for_text() -> list[str]:
    return [{"name": "ann"}]
