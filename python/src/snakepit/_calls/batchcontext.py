"""The Context of a batch's run, which has neither the sessions nor the metadata of its calls."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any

from typing_extensions import override

from snakepit._api import hostmetadata, mcpclient
from snakepit._api.caller import Caller, caller_of
from snakepit._api.context import Context, Port
from snakepit._telemetry import baggage, spans

if TYPE_CHECKING:
    from snakepit._calls.call import Call
    from snakepit._calls.request import Request


class BatchContext(Context):
    """Refuses a read of something that a caller has sent, and the run doesn't get."""

    def __init__(self, port: Port, tool: str, calls: list[Call]) -> None:
        """Takes the run's calls, in the order of its lists."""
        self._calls = calls
        super().__init__(port, tool=tool)

    @property
    @override
    def active(self) -> list[bool]:
        return [call.reason is None and not call.ended for call in self._calls]

    @functools.cached_property
    @override
    def caller(self) -> Caller:
        raise RuntimeError("a batch serves several callers: ctx.callers has one for each item")

    @functools.cached_property
    @override
    def callers(self) -> list[Caller]:
        for call in self._calls:
            if call.cached is not None:
                call.cached.note_caller()
        return [caller_of(call.request.identity) for call in self._calls]

    @override
    def __getattribute__(self, name: str) -> Any:
        if name in ("session", "metadata") and any(_has(c.request, name) for c in self._calls):
            msg = (
                f"a caller has sent ctx.{name}, but a batch serves several callers: "
                "take the value as an argument, or use a tool without batch"
            )
            raise RuntimeError(msg)
        return super().__getattribute__(name)


def _has(request: Request, name: str) -> bool:
    if name == "session":
        return bool(request.session)
    own = (*spans.METADATA_KEYS, baggage.KEY, mcpclient.KEY, *hostmetadata.KEYS)
    return any(key not in own for key in request.metadata)
