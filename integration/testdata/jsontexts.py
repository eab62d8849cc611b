"""Tools whose arguments a model's client may send as texts with JSON."""

from dataclasses import dataclass
from typing import Annotated

from pydantic import BeforeValidator
from snakepit import tool


@dataclass
class Guest:
    name: str


def as_list(given):
    return [given] if isinstance(given, str) else given


@tool(task=True)
def greet(guests: list[Guest]) -> str:
    return " ".join(guest.name for guest in guests)


@tool
def count(texts: Annotated[list[str], BeforeValidator(as_list)]) -> int:
    return len(texts)
