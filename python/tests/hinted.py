"""Tools with one parameter x, for tests of type hints."""

import contextlib
import ctypes
import json
import sys
import threading
import time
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


def _settle_async_exceptions() -> None:
    """Raises one. After one was withdrawn, Python 3.11 loops in the next function it profiles."""
    thread = ctypes.c_ulong(threading.get_ident())
    with contextlib.suppress(InterruptedError):
        ctypes.pythonapi.PyThreadState_SetAsyncExc(thread, ctypes.py_object(InterruptedError))
        while True:
            time.sleep(0)


def python_calls(work: Callable[[], object]) -> int:
    """Counts the functions in Python that some work calls."""
    _settle_async_exceptions()
    calls = []
    sys.setprofile(lambda _frame, event, _argument: calls.append(event == "call"))
    try:
        work()
    finally:
        sys.setprofile(None)
    return sum(calls)
