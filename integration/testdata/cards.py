"""Tools whose results have two forms, since a serializer for JSON masks a card's number."""

from collections.abc import Iterator

import pandas as pd
from pydantic import BaseModel, field_serializer
from snakepit import Context, tool


class Card(BaseModel):
    number: str

    @field_serializer("number", when_used="json")
    def _masked(self, number: str) -> str:
        return "****" + number[-2:]


@tool
def card() -> Card:
    return Card(number="424242")


@tool
def cards() -> Iterator[Card]:
    yield Card(number="424242")
    yield Card(number="424243")


@tool
def part() -> pd.DataFrame:
    return pd.DataFrame({"units": range(5)})


@tool
def begin(ctx: Context) -> str:
    return ctx.submit("summary", needs=[ctx.submit("card"), ctx.submit("part")])


@tool
def summary(ctx: Context) -> str:
    card, part = (job.result for job in ctx.needed())
    return f"{card['number']} and {len(part)} rows"
