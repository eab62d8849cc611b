"""Tools whose results have more fields than their hints declare."""

import dataclasses
from collections.abc import Iterator

from pydantic import BaseModel, Field, field_serializer
from snakepit import tool


class User(BaseModel):
    first_name: str = Field(serialization_alias="firstName")

    @field_serializer("first_name", when_used="json")
    def capitalized(self, name: str) -> str:
        return name.title()


class StoredUser(User):
    password_hash: str


@dataclasses.dataclass
class Row:
    id: int


ANN = StoredUser(first_name="ann", password_hash="SECRET")


@tool
def user() -> User:
    return ANN


@tool
def row() -> Row:
    return {"id": 1, "password_hash": "SECRET"}


@tool
async def awaited() -> list[User]:
    return [ANN]


@tool
def streamed() -> Iterator[User]:
    yield ANN


@tool(cache=4)
def cached() -> User:
    return ANN


@tool(batch=2)
def batched(n: list[int]) -> list[User]:
    return [ANN] * len(n)


@tool
def wrong() -> int:
    return "abc"
