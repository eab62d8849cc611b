"""How a case says what is sent to its function, and what comes of it."""

import dataclasses
import datetime as dt
import enum
from collections.abc import Callable
from typing import Any

from pydantic import BaseModel, SecretStr


class Outcome(enum.Enum):
    """What a call gives, or is expected to give, in the place of one JSON value."""

    REFUSED = "the arguments were refused"
    FAILED = "the function or its result failed"
    ANY_JSON = "whatever JSON the others give"
    AS_FASTAPI = "whatever FastAPI gives"
    UNCHANGED = "whatever Snakepit gives without knobs"


REFUSED, FAILED, ANY_JSON, AS_FASTAPI, UNCHANGED = Outcome


@dataclasses.dataclass(frozen=True)
class Call:
    arguments: dict[str, Any]
    gives: Any
    """What Snakepit gives without knobs."""
    row: str = ""
    """The subject of the row in differences.py that lets a library give something else."""


@dataclasses.dataclass(frozen=True)
class Case:
    function: Callable[..., Any]
    calls: tuple[Call, ...]
    with_knobs: Outcome
    """What each call gives with the knob result_aliases."""


CASES: dict[str, Case] = {}


def case(*calls: Call, with_knobs: Outcome = UNCHANGED) -> Callable[[Any], Any]:
    """Adds a function to CASES, unchanged. Without calls it gets one without arguments."""

    def add(function: Any) -> Any:
        assert function.__name__ not in CASES
        CASES[function.__name__] = Case(function, calls or (good(),), with_knobs)
        return function

    return add


def good(**arguments: Any) -> Call:
    """Makes a call that all take, and answer with the same JSON."""
    return Call(arguments, ANY_JSON)


def bad(**arguments: Any) -> Call:
    """Makes a call that all refuse."""
    return Call(arguments, REFUSED)


def failing(**arguments: Any) -> Call:
    """Makes a call that all take, and whose result all refuse."""
    return Call(arguments, FAILED)


def differs(row: str, gives: Any, /, **arguments: Any) -> Call:
    """Makes a call for which the manual's row says that Snakepit differs from a library."""
    return Call(arguments, gives, row)


def seen(*values: Any) -> str:
    """Describes what a function has received, with the type of each part."""
    return ", ".join(map(_described, values))


def _described(value: Any) -> str:
    name = type(value).__name__
    if isinstance(value, BaseModel):
        return f"{name}({_fields(dict(value))}; set: {' '.join(sorted(value.model_fields_set))})"
    if dataclasses.is_dataclass(value):
        fields = {f.name: getattr(value, f.name) for f in dataclasses.fields(value)}
        return f"{name}({_fields(fields)})"
    if isinstance(value, dict):
        entries = sorted(f"{_described(key)}: {_described(item)}" for key, item in value.items())
        return f"{name}({', '.join(entries)})"
    if isinstance(value, set | frozenset):
        return f"{name}({', '.join(sorted(map(_described, value)))})"
    if isinstance(value, list | tuple):
        return f"{name}({seen(*value)})"
    if isinstance(value, dt.date | dt.time):  # each library has its own class of timezones
        return f"{name}({value.isoformat()})"
    if isinstance(value, SecretStr):
        return f"{name}({value.get_secret_value()})"
    return repr(value)


def _fields(fields: dict[str, Any]) -> str:
    return ", ".join(f"{name}={_described(value)}" for name, value in fields.items())
