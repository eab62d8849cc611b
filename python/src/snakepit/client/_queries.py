"""The requests that run no tool. Each method's policy says whether it may be sent twice."""

from __future__ import annotations

import functools
import json
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors
from snakepit.v1 import host_pb2, policy_pb2

if TYPE_CHECKING:
    from snakepit.client._attempts import Patience
    from snakepit.client._nodes import Nodes
    from snakepit.client._waiting import Waiter

_START_WAIT: Final = 120.0
_START_POLL: Final = 0.05
_Policy: Final = policy_pb2.OperationPolicy


@dataclass(frozen=True, slots=True)
class OfferedTool:
    """A tool that a host offers."""

    name: str
    pool: str
    """Empty for a host tool."""
    description: str
    stream: bool
    """The tool yields chunks."""
    input: str
    """The name of its Input parameter; empty without one."""
    input_schema: Any = field(repr=False)
    output_schema: Any = field(repr=False)
    """The JSON Schema of the result, or of each chunk; None if it isn't known."""


@dataclass(frozen=True, slots=True)
class Query:
    """Asks whichever node answers."""

    nodes: Nodes
    waiter: Waiter
    patience: Patience

    async def tools(self, pool: str) -> list[OfferedTool]:
        answer = await self._ask("ListTools", host_pb2.ListToolsRequest(pool=pool))
        return [_offered(offered) for offered in answer.tools]

    async def input_of(self, tool: str, pool: str) -> str | None:
        """Names a tool's Input parameter. It's empty without one, and None for an unknown tool."""
        name = await self._listed_input(tool, pool)
        is_starting, give_up_at = True, time.monotonic() + _START_WAIT
        while name is None and is_starting:  # a pool lists its tools only after its start
            if time.monotonic() > give_up_at:
                raise errors.make("pool_starting", f"no pool that has started has the tool {tool}")
            await self.waiter.sleep(_START_POLL)
            status = await self._ask("Status", host_pb2.StatusRequest())
            is_starting = status.state == "starting"
            name = await self._listed_input(tool, pool)
        return name

    async def close_session(self, session: str) -> None:
        await self._ask("CloseSession", host_pb2.CloseSessionRequest(session=session))

    async def copy_session(self, source: str, to: str) -> None:
        request = host_pb2.CopySessionRequest(session=source, to=to)
        await self._ask("CopySession", request)

    async def _listed_input(self, tool: str, pool: str) -> str | None:
        answer = await self._ask("ListTools", host_pb2.ListToolsRequest(pool=pool))
        return next((t.tool.input_stream for t in answer.tools if t.tool.name == tool), None)

    async def _ask(self, method: str, request: object) -> Any:
        repeat = _repeat_of(method)
        may_repeat = repeat == _Policy.REPEAT_ALWAYS
        runs = repeat == _Policy.REPEAT_UNLESS_SENT
        while True:
            self.patience.check()
            try:
                return await self._ask_once(method, request, runs=runs)
            except errors.Error as e:
                pause = self.patience.pause_after(e)
                if pause is None or (e.may_have_run and not may_repeat):
                    raise
            await self.waiter.sleep(pause)

    async def _ask_once(self, method: str, request: object, *, runs: bool) -> Any:
        connection = await self.nodes.connect(self.waiter, self.patience.check)
        try:
            metadata, timeout = connection.address.metadata(), self.patience.request_timeout()
            with connection.translating(runs=runs):
                send = getattr(connection.stub, method)
                return await self.waiter.request(send, request, timeout=timeout, metadata=metadata)
        except errors.Error as e:
            self.nodes.note(connection, e)
            raise
        finally:
            connection.release()


@functools.cache
def _repeat_of(method: str) -> int:
    """Reads from the policy of a method of Host when a request may be sent again."""
    described = host_pb2.DESCRIPTOR.services_by_name["Host"].methods_by_name[method]
    options: Any = described.GetOptions()  # The generated stubs don't give an extension its type.
    # A process that loaded an earlier host_pb2 before the SDK was updated on disk finds no policy.
    return int(options.Extensions[policy_pb2.policy].repeat or _Policy.REPEAT_UNLESS_SENT)


def _offered(offered: host_pb2.OfferedTool) -> OfferedTool:
    t = offered.tool
    schemas = _schema(t.input_schema), _schema(t.output_schema)
    return OfferedTool(t.name, offered.pool, t.description, t.stream, t.input_stream, *schemas)


def _schema(text: str) -> Any:
    try:
        return json.loads(text)
    except ValueError:
        return None
