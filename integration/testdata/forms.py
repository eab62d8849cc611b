"""Tools whose forms and results the web page must get right."""

import logging
import os
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date
from typing import Annotated, Literal

from PIL import Image, ImageOps
from pydantic import BaseModel, Field
from snakepit import File, Input, tool
from snakepit.errors import DeniedError


class Item(BaseModel):
    name: str = Field(examples=["teapot"])
    count: int = Field(ge=1)


class Order(BaseModel):
    items: list[Item]
    due: date
    notes: dict[int, str] | None = None
    speed: Literal["normal", "express"] = "normal"
    replaces: "Order | None" = None


@tool(title="Place an order")
def order(order: Order, copies: Annotated[int, Field(examples=[3])] = 1) -> str:
    return f"{copies} times {order.items[0].name}"


@tool
def lines(source: str) -> str:
    logging.getLogger("forms").warning("counting <b>lines</b>\nof a text")
    print("printed by lines", flush=True)
    return f"got {len(source.splitlines())} lines"


@tool
def shout(first: File, more: list[File], raw: bytes | None = None) -> dict:
    loud = [File("loud-" + f.name, f.content.upper()) for f in [first, *more]]
    return {"deep": {"files": loud}, "raw": raw}


@tool(title="Tint a picture")
def tint(picture: Image.Image, colour: Literal["teal", "orange"] = "teal") -> dict:
    """Tints a picture, and lists its histogram."""
    grey = picture.convert("L")
    tinted = ImageOps.colorize(grey, "black", "white", mid=colour)
    histogram = "\n".join(map(str, grey.histogram())).encode()
    return {"tinted": tinted, "histogram": File("histogram.csv", histogram)}


@tool
def flip(pictures: list[Image.Image]) -> list[Image.Image]:
    return [ImageOps.flip(picture).convert("L") for picture in pictures]


@tool
def size(data: Input[bytes], unit: str = "bytes") -> str:
    return f"{sum(map(len, data))} {unit!r}"


@tool
def names(files: Input[File], beside: File) -> str:
    return " and ".join(f.name for f in [beside, *files])


@tool
def total(items: Input[Item]) -> str:
    return f"{sum(item.count for item in items)} in all"


@tool
def upper(text: Input[str]) -> Iterator[str]:
    for line in text:
        yield line.upper()


@tool
def private() -> None:
    raise DeniedError("the shop doesn't know you", http_status=401)


@dataclass
class Mail:
    number: int
    attachments: list[File]


@tool
def mail(mail: Mail, cover: bytes) -> str:
    return f"mail {mail.number} has {mail.attachments[0].name} and {cover!r}"


class Scan(BaseModel):
    pages: list[File]


@tool
def rescan(scan: Scan) -> Scan:
    return Scan(pages=[File("new-" + page.name, page.content) for page in scan.pages])


@tool
def exact(text: str | None):
    return {"10": text, "2": 2.0, "~1": [Image.new("L", (3, 2))]}


def numbered(number: int):
    def give() -> int:
        return number

    give.__name__ = f"weigh_{number:04}"
    return tool(give)


for number in range(int(os.environ.get("MORE_TOOLS", "0"))):
    globals()[f"weigh_{number:04}"] = numbered(number)
