"""Tools with one parameter x, for tests of type hints."""

import json
import sys
from collections.abc import Callable
from typing import Any

import pytest

from snakepit import errors, tool
from snakepit._adapter import collect
from snakepit._tools.signature import Signature


def signature_of(hint: Any, **more: Any) -> Signature:
    """Reads a tool whose parameter x has a hint."""

    def f(x): ...  # type: ignore[no-untyped-def]

    f.__annotations__ = {"x": hint}
    f.__doc__ = more.get("doc")
    if "default" in more:
        f.__defaults__ = (more["default"],)
    return collect(tool(f)).tools["f"].signature


def take(hint: Any, value: object) -> Any:
    """Gives what a tool gets for a value."""
    return signature_of(hint).bind({"x": value})[1]["x"]


def refusal(hint: Any, value: object) -> errors.InvalidArgumentsError:
    with pytest.raises(errors.InvalidArgumentsError) as caught:
        take(hint, value)
    return caught.value


def schema_of(hint: Any, **more: Any) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(signature_of(hint, **more).input_schema)["properties"]["x"]
    return found


def python_calls(work: Callable[[], object]) -> int:
    """Counts the functions in Python that some work calls."""
    calls = []
    sys.setprofile(lambda _frame, event, _argument: calls.append(event == "call"))
    try:
        work()
    finally:
        sys.setprofile(None)
    return sum(calls)
