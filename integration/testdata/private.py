"""Tools whose results and exceptions have a secret that no token may get."""

import subprocess
from collections.abc import Iterator

import pydantic
from snakepit import Context, errors, tool

SECRET = "hunter2"


class User(pydantic.BaseModel):
    name: str
    card: str

    @pydantic.field_serializer("card", when_used="json")
    def mask(self, card):
        return "****"


def row():
    return {"name": "ann", "card": SECRET, "password_hash": SECRET}


@tool
def me() -> User:
    return row()


@tool(cache=10)
def remembered() -> User:
    return row()


@tool
def users() -> Iterator[User]:
    yield row()


@tool
def plain() -> str:
    return "ann"


@tool
def export() -> None:
    subprocess.run(["false", SECRET], check=True)


@tool
def breaks() -> Iterator[int]:
    yield 1
    raise ExceptionGroup("all", [ValueError(SECRET)])


class Serialized(pydantic.BaseModel):
    name: str

    @pydantic.field_serializer("name")
    def fail(self, name):
        raise RuntimeError(SECRET)


class Validated(pydantic.BaseModel):
    name: str

    @pydantic.field_validator("name")
    @classmethod
    def fail(cls, name):
        raise ValueError(SECRET)


class Lazy:
    @property
    def name(self):
        raise RuntimeError(SECRET)


@tool
def serialized() -> Serialized:
    return Serialized(name="ann")


@tool
def validated() -> Validated:
    return {"name": "ann"}


@tool
def lazy() -> User:
    return Lazy()


@tool
def refuses() -> None:
    raise errors.NotFoundError("no such order")


@tool
def fails() -> None:
    raise errors.ToolFailedError("no such order")


@tool
def recall(ctx: Context) -> str:
    return ctx.session.memory.get("name", "nobody")
