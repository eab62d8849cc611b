"""The options of a client's calls."""

from __future__ import annotations

import math
import numbers
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Literal, TypedDict

from snakepit._api.jobs import PRIORITIES
from snakepit._values.annotations import read_annotations
from snakepit.v1 import host_pb2

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping


@dataclass(frozen=True, slots=True)
class Progress:
    """One report of a tool's ``ctx.progress``. A total of 0 isn't known."""

    done: float
    total: float
    message: str


class Options(TypedDict, total=False):
    """The keywords of ``using``, whose docstring describes them."""

    timeout: float | None
    session: str | None
    call_id: str | None
    pool: str
    returns: Any
    on_progress: Callable[[Progress], object] | None
    idempotent: bool
    priority: Literal["low", "normal", "high"]
    metadata: Mapping[str, str]
    caller: str
    declared: bool
    must_exist: bool
    affinity: Literal["hint", "strict_queue", "strict_fail_fast"]
    concurrent: bool
    availability: Literal["strict", "local"]


_NOT_COPIED: Final = ("timeout", "returns", "on_progress", "priority")


def invocation_of(options: Options) -> host_pb2.Invocation:
    """Checks options, and gives what they say to the host.

    Raises:
        TypeError: an option is unknown, or has a wrong type.
        ValueError: an option has a wrong value.
    """
    for name in options.keys() - Options.__optional_keys__:
        known = ", ".join(read_annotations(Options))
        msg = f"there is no option {name!r}; there are {known}"
        raise TypeError(msg)
    for name in ("session", "call_id"):
        if options.get(name) == "":
            msg = f"the option {name} can't be empty; pass None for a call without one"
            raise ValueError(msg)
    timeout = options.get("timeout")
    if timeout is not None and not (isinstance(timeout, numbers.Real) and math.isfinite(timeout)):
        raise ValueError("timeout is a number of seconds, or None for the host's default")
    priority = PRIORITIES.get(options.get("priority", "normal"))
    if priority is None:
        raise ValueError("priority is low, normal or high")
    made = host_pb2.Invocation(priority=priority, tables=True, named=bool(options.get("call_id")))
    for name in options.keys() - _NOT_COPIED:
        field: dict[str, Any] = {name: options.get(name)}
        try:
            made.MergeFrom(host_pb2.Invocation(**field))
        except TypeError:
            msg = f"the option {name} can't be this {type(field[name]).__name__}"
            raise TypeError(msg) from None
    return made
