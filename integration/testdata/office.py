"""Tools of every shape that HTTP serves: classes, files, queries, streams and long work."""

import dataclasses
import datetime as dt
import decimal
import enum
import hashlib
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Annotated, Literal

import pandas as pd
from pydantic import BaseModel, Field
from snakepit import Context, File, Input, errors, tool


class Speed(enum.Enum):
    SLOW = "slow"
    FAST = "fast"


class Address(BaseModel):
    """Where a parcel goes."""

    street: str = Field(examples=["Main Street 1"])
    floor: int = Field(0, strict=True)  # else pydantic takes false, which its schema forbids


class Parcel(BaseModel):
    to: Address
    speed: Speed = Speed.SLOW


class Letter(BaseModel):
    subject: str
    scan: File


@dataclasses.dataclass
class Folder:
    name: str
    inside: list["Folder"]


@dataclasses.dataclass
class Row:
    amount: int


@tool
def check(address: Address) -> Address:
    return address


@tool
def ship(to: Address, speed: Speed = Speed.SLOW) -> Parcel:
    return Parcel(to=to, speed=speed)


@tool
def reply(letter: Letter) -> Letter:
    scan = File("re-" + letter.scan.name, letter.scan.content.upper())
    return Letter(subject="Re: " + letter.subject, scan=scan)


@tool
def greet(name: str = "you") -> str:
    return f"hello {name}"


@tool
def wrap(folder: Folder) -> Folder:
    return Folder("root", [folder])


@tool
def bill(price: decimal.Decimal, due: dt.date, order: uuid.UUID) -> tuple[str, int, str]:
    return str(price), due.year, str(order)


@tool
def columns(table: pd.DataFrame) -> list[str]:
    return [str(name) for name in table.columns]


@tool(read_only=True)
def find(
    text: str,
    most: int | None = None,
    exact: bool = False,
    tags: list[str] | None = None,
    page: Literal[1, 2] = 1,
) -> str:
    if text == "nothing":
        raise errors.NotFoundError("no such item")
    return repr((text, most, exact, tags, page))


@tool(read_only=True)
def count(to: Annotated[int, Field(ge=0, le=100)]) -> Iterator[int]:
    yield from range(1, to + 1)


@tool
def shout(file: File, times: Annotated[int, Field(ge=1, le=3)] = 1) -> File:
    return File(file.name, file.content.upper() * times)


@tool
def names(files: list[File]) -> list[str]:
    return [file.name for file in files]


@tool
def size(data: bytes) -> int:
    return len(data)


@tool
def receipt(paid: bool) -> File | None:
    return File("receipt.png", b"\x89PNG\r\n\x1a\n") if paid else None


@tool
def digest(data: Input[bytes], label: str = "") -> str:
    total, size = hashlib.sha256(), 0
    for piece in data:
        total.update(piece)
        size += len(piece)
    return f"{label}{size} {total.hexdigest()[:8]}"


@tool
def total(rows: Input[Row]) -> int:
    return sum(row.amount for row in rows)


@tool
def upper(lines: Input[str]) -> Iterator[str]:
    for line in lines:
        yield line.upper()


@tool
def who(ctx: Context) -> str:
    return f"{ctx.caller.id} {ctx.caller.role} {ctx.caller.address}"


# These take paths or fail, so the tokens of generated input leave them out.


@tool
def local_save(data: Input[bytes], path: str) -> int:
    return Path(path).write_bytes(b"".join(data))


@tool
def local_await(ctx: Context, path: str, mib: int = 0) -> Iterator[str]:
    yield "begun"
    for n in range(mib):
        yield f"{n:<{1 << 20}}"
    ctx.progress(1, 2)
    while not Path(path).exists():
        time.sleep(0.01)
    yield ctx.caller.id


@tool
def local_attach(
    file: File | None = None,
    raw: bytes | None = None,
    some: list[File] | None = None,
    more: list[File] = [],  # noqa: B006
) -> str:
    return repr((file, raw, some, more))


@tool
def local_away() -> None:
    raise errors.UnavailableError("the bank is away", retry_after=5)


@tool
def local_stubborn(ctx: Context, path: str) -> None:
    """Goes on after its cancel, until the file is there."""
    try:
        ctx.progress(1, 2)
        time.sleep(600)
    finally:
        while not Path(path).exists():
            time.sleep(0.01)


@tool(read_only=True)
def local_mixed(
    choice: Literal[True, 1, 2, "auto", "off", "3"] | None = 1, ratio: float = 0
) -> str:
    return repr((choice, ratio))


@tool
def local_picture() -> object:
    from PIL import Image  # noqa: PLC0415  the other tests start sooner without it

    return Image.new("CMYK", (2, 2))


@tool
def local_endless(ctx: Context) -> None:
    ctx.progress(1, float("inf"), "counting")
    time.sleep(600)


@tool
def local_name(file: File | None = None) -> str | None:
    return file and file.name


@tool
def local_response() -> dict:
    from starlette.responses import JSONResponse  # noqa: PLC0415  the other tests start sooner without it

    return JSONResponse({"error": "no"}, status_code=403)
