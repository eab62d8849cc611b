"""Which tools the fast path runs, and how it reads their arguments."""

from __future__ import annotations

import enum
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit._values.codec import MSGPACK
from snakepit._values.read import decoder

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from snakepit._tools.callresources import CallNeeds
    from snakepit._tools.results.result import Result
    from snakepit._tools.toolbox import Tool

_asdict: Final = msgspec.structs.asdict


class Place(enum.Enum):
    """Where a tool runs."""

    MAIN = enum.auto()
    """A ``def`` tool with one slot."""
    POOL = enum.auto()
    """A ``def`` tool with several slots."""
    LOOP = enum.auto()
    """An ``async def`` tool."""


class PlainTool(msgspec.Struct, frozen=True):
    """A tool that returns, takes its arguments by name, and has no timeout or cache."""

    function: Callable[..., Any]
    arguments: Callable[[bytes | memoryview], dict[str, Any]]
    """Decodes and checks them, or raises as Call.prepare does."""
    context: str
    """The name of the Context parameter; empty without one."""
    in_place: bool
    result: Result
    place: Place
    must_be_quick: bool
    """While the tool blocks, it keeps other calls on the fast path from free slots."""
    resources: CallNeeds | None


def plain_tools(tools: Mapping[str, Tool], slots: int = 1) -> dict[str, PlainTool]:
    """Picks the tools that the fast path can run."""
    of_def = Place.MAIN if slots == 1 else Place.POOL
    return {
        name: PlainTool(
            tool.function,
            _reader(tool),
            tool.signature.context,
            in_place=tool.views is not None,
            result=tool.signature.result,
            place=Place.LOOP if tool.signature.is_async else of_def,
            must_be_quick=slots > 1 and not tool.signature.is_async,
            resources=tool.resources,
        )
        for name, tool in tools.items()
        if _is_plain(tool)
    }


def _is_plain(tool: Tool) -> bool:
    s = tool.signature
    if tool.batch or tool.timeout or tool.cache is not None:
        return False
    return not (s.stream or s.input or s.positional)


def _reader(tool: Tool) -> Callable[[bytes | memoryview], dict[str, Any]]:
    signature = tool.signature

    def in_two_steps(payload: bytes | memoryview) -> dict[str, Any]:
        return signature.read(MSGPACK, payload, tool.views)[1]  # it has only named arguments

    if signature.extra or signature.in_path or tool.views is not None or signature.unchecked:
        return in_two_steps
    decode = msgspec.msgpack.Decoder(signature.struct, ext_hook=decoder.ext_hook).decode

    def in_one_step(payload: bytes | memoryview) -> dict[str, Any]:
        try:
            return _asdict(decode(payload))
        except Exception:  # noqa: BLE001, S110  the other way takes more forms, and words the error
            pass
        return in_two_steps(payload)

    return in_one_step
