"""Keeps values in sessions' state. It runs with the SDK of every release."""

import os
from datetime import UTC, datetime
from decimal import Decimal
from uuid import UUID

import snakepit
from snakepit import Context, tool

SAMPLES = {
    "none": None,
    "integer": -(2**62),
    "float": 0.1,
    "text": "snake \N{SNAKE}",
    "bytes": bytes(range(256)),
    "nested": {"list": [1, [True, "two"]], "empty": {}},
    "time": datetime(2001, 2, 3, 4, 5, 6, 7, tzinfo=UTC),
    "decimal": Decimal("1.50"),
    "uuid": UUID(int=7),
    "long": "x" * 4000,
}


@tool
def sdk() -> str:
    return snakepit.__file__


@tool
def fill(ctx: Context) -> None:
    ctx.session.state.update({**SAMPLES, "deleted": 1})
    del ctx.session.state["deleted"]


@tool
def note(ctx: Context, word: str) -> None:
    ctx.session.state["words"] = [*ctx.session.state.get("words", []), word]


@tool
def read(ctx: Context) -> dict[str, object]:
    state = ctx.session.state
    return {
        "values": {key: repr(state[key]) for key in state},
        "versions": {key: state.version(key) for key in state},
        "fence": ctx.fencing_token,
    }


@tool
def crash() -> None:
    os._exit(3)
