"""The worker's gRPC service, snakepit.v1.Worker."""

from __future__ import annotations

import asyncio
import contextlib
import os
import platform
import sys
import threading
from typing import TYPE_CHECKING, Any

import grpc
import grpc.aio

from snakepit import errors
from snakepit._api import editions, hostmetadata
from snakepit._lane import lane as lanes
from snakepit._lane.attachment import STALE
from snakepit._lane.carrier import GrpcCarrier
from snakepit._lane.limits import LaneError, limits_of, report_lane_error
from snakepit._process.rpc import RpcLink, abort, forward, request_of
from snakepit._sessions import readtargets
from snakepit._tools import takenover
from snakepit._tools.results.result import Knobs
from snakepit._tools.wiretypes import types_of
from snakepit._values import shared
from snakepit._version import __version__
from snakepit.v1 import lane_pb2, worker_pb2

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from snakepit._calls.dispatch import Dispatcher
    from snakepit._lane.attachment import Attachment
    from snakepit._tools.toolbox import Tool, Toolbox

    Context = grpc.aio.ServicerContext[Any, Any]

# How long a lane that has ended may take to write its remaining frames, in seconds.
_FLUSH_TIMEOUT = 1.0


class WorkerService:
    """Serves snakepit.v1.Worker on the plugin's loop."""

    def __init__(self, host: Attachment) -> None:
        """Callers wait until set_ready or set_failed is called.

        Args:
            host: the host that the worker is attached to.
        """
        self.host = host
        self.lane_address = ""
        self.stacks = False
        """A signal makes the worker write its stacks."""
        self.failure_sent = threading.Event()
        """Set when a caller has received the reason why the adapter can't be set up."""
        self._settled = asyncio.Event()
        self._dispatcher: Dispatcher | None = None
        self._failure: errors.Error | None = None

    def set_ready(self, loop: asyncio.AbstractEventLoop, dispatcher: Dispatcher) -> None:
        """Lets callers in: the adapter is set up. From any thread."""
        self._dispatcher = dispatcher
        loop.call_soon_threadsafe(self._settled.set)

    def set_failed(self, loop: asyncio.AbstractEventLoop, failure: errors.Error) -> None:
        """Makes every RPC fail: the adapter can't be set up. From any thread."""
        self._failure = failure
        loop.call_soon_threadsafe(self._settled.set)

    async def ready(self, context: Context) -> Dispatcher:
        """Waits for the adapter; ends the RPC when it can't be set up."""
        await self._settled.wait()
        if self._dispatcher is None:
            tell: Any = self._set_failure_sent  # the stubs take no plain function
            context.add_done_callback(tell)
            await abort(context, self._failure or errors.InternalError())
        return self._dispatcher

    def _set_failure_sent(self, _context: object) -> None:
        self.failure_sent.set()

    async def Describe(  # noqa: N802
        self, request: worker_pb2.DescribeRequest, context: Context
    ) -> worker_pb2.DescribeResponse:
        """Describes the worker and its tools, once the adapter is set up."""
        dispatcher = await self.ready(context)
        return describe(
            dispatcher.toolbox, lane_address=self.lane_address, aliases=request.result_aliases
        )

    async def Attach(  # noqa: N802
        self, request: worker_pb2.AttachRequest, context: Context
    ) -> worker_pb2.AttachResponse:
        """Binds the worker to a host's incarnation."""
        dispatcher = await self.ready(context)
        try:
            if self.host.attach(request):
                dispatcher.reopen()
        except errors.FencedError as e:
            await abort(context, e)
        settings = request.settings
        dispatcher.strict = settings.strict_results
        dispatcher.knobs = Knobs(
            aliases=settings.result_aliases,
            check=settings.check_results,
            whole=settings.whole_results,
            max_payload=self.host.limits.max_payload,
        )
        return worker_pb2.AttachResponse(
            lane_token=self.host.token,
            lane_address=self.lane_address,
            kept=dispatcher.kept.attach(settings),
            stacks=self.stacks,
        )

    async def Call(  # noqa: N802
        self, request: worker_pb2.WorkerCallRequest, context: Context
    ) -> worker_pb2.WorkerCallResponse:
        """Runs a tool and returns its result."""
        dispatcher = await self.ready(context)
        link = RpcLink(self.host)
        call = dispatcher.open(await request_of(request, context, stream=False), link)
        await forward(link, call, dispatcher, context, None)
        return worker_pb2.WorkerCallResponse(payload=link.payload)

    async def Stream(self, request: worker_pb2.WorkerStreamRequest, context: Context) -> None:  # noqa: N802
        """Runs a tool and returns its chunks; of a tool that yields none, its result."""
        dispatcher = await self.ready(context)
        link = RpcLink(self.host)
        call = dispatcher.open(await request_of(request, context, stream=True), link)

        async def write(chunk: bytes) -> None:
            await context.write(worker_pb2.WorkerStreamResponse(payload=chunk))

        await forward(link, call, dispatcher, context, write)
        if link.payload:
            await write(link.payload)

    async def Drain(  # noqa: N802
        self, _request: worker_pb2.DrainRequest, context: Context
    ) -> worker_pb2.DrainResponse:
        """Takes no new calls and returns when the running ones have ended."""
        dispatcher = await self.ready(context)
        if self.host.lane is not None:
            self.host.lane.announce_drain()
        idle = asyncio.Event()
        loop = asyncio.get_running_loop()

        def tell() -> None:
            loop.call_soon_threadsafe(idle.set)

        dispatcher.drain(tell)
        await idle.wait()
        return worker_pb2.DrainResponse()

    async def Lane(self, requests: AsyncIterator[worker_pb2.LaneRequest], context: Context) -> None:  # noqa: N802
        """Carries a lane's frames, for hosts that can't use the local socket."""
        dispatcher = await self.ready(context)
        lane, carrier, rest = await self._open_lane(dispatcher, requests, context)
        reading = asyncio.create_task(_read_frames(lane, rest, requests))
        writing = asyncio.create_task(_write_frames(carrier, context))
        try:
            await asyncio.wait((reading, writing), return_when=asyncio.FIRST_COMPLETED)
            lane.close()
            reading.cancel()
            if not writing.done():
                # The host may block in a write while we write: read and drop its frames meanwhile.
                reading = asyncio.create_task(_drop_frames(requests))
                await asyncio.wait((writing,), timeout=_FLUSH_TIMEOUT)
        finally:
            lane.close()
            reading.cancel()
            writing.cancel()

    async def _open_lane(
        self,
        dispatcher: Dispatcher,
        requests: AsyncIterator[worker_pb2.LaneRequest],
        context: Context,
    ) -> tuple[lanes.Lane, GrpcCarrier, list[lane_pb2.Frame]]:
        frames: list[lane_pb2.Frame] = []
        async for request in requests:
            frames = list(request.frames)
            break
        if not frames or not frames[0].HasField("hello"):
            why = "the other side didn't begin with the protocol's handshake"
            await abort(context, errors.make("protocol", why))
        if not self.host.admits(frames[0].hello):
            await abort(context, errors.make("unauthenticated", STALE))
        try:
            theirs = limits_of(frames[0].hello)
        except LaneError as e:
            await abort(context, errors.make("version_mismatch", str(e)))
        ours = self.host.limits
        carrier = GrpcCarrier(asyncio.get_running_loop())
        lane = carrier.lane = lanes.Lane(carrier, dispatcher, ours, theirs)
        hello = lane_pb2.Frame(hello=ours.hello())
        await context.write(worker_pb2.LaneResponse(frames=[hello]))
        if not self.host.replace_lane(lane, frames[0].hello):  # another host has attached meanwhile
            await abort(context, errors.make("unauthenticated", STALE))
        return lane, carrier, frames[1:]


async def _write_frames(carrier: GrpcCarrier, context: Context) -> None:
    with contextlib.suppress(grpc.aio.BaseError):  # the host is gone
        while (batch := await carrier.next_message()) is not None:
            await context.write(worker_pb2.LaneResponse(frames=batch))


async def _drop_frames(requests: AsyncIterator[worker_pb2.LaneRequest]) -> None:
    with contextlib.suppress(grpc.aio.BaseError):
        async for _ in requests:
            pass


async def _read_frames(
    lane: lanes.Lane,
    rest: list[lane_pb2.Frame],
    requests: AsyncIterator[worker_pb2.LaneRequest],
) -> None:
    try:
        for frame in rest:
            lane.receive(frame)
        async for request in requests:
            for frame in request.frames:
                lane.receive(frame)
    except LaneError as e:
        report_lane_error(e)
    except grpc.aio.BaseError:
        pass  # the host is gone
    finally:
        lane.close()


def describe(
    toolbox: Toolbox, *, lane_address: str = "", aliases: bool = False
) -> worker_pb2.DescribeResponse:
    """Describes what a worker offers."""
    lanes = ("lane/local", "lane/grpc") if lane_address else ("lane/grpc",)
    return worker_pb2.DescribeResponse(
        adapter=toolbox.name,
        tools=[_tool(t, aliases=aliases) for t in toolbox.tools.values()],
        sdk_version=__version__,
        runtime_version=platform.python_version(),
        runtime=sys.implementation.name,
        slots=toolbox.capacity,
        batch_slots=toolbox.capacity - toolbox.slots,
        batch_tools=[t.name for t in toolbox.tools.values() if t.batch],
        capabilities=[
            *lanes,
            *toolbox.capabilities,
            *takenover.capabilities_of(toolbox),
            hostmetadata.GATHER_CAPABILITY,
        ],
        buffer_scope=shared.scope(),
        sandbox_targets=readtargets.bound,
        pid=os.getpid(),
        declares_results=True,
        knows_whole_results=True,
        edition=editions.CURRENT,
        has_async_tools=any(t.signature.is_async and not t.batch for t in toolbox.tools.values()),
    )


def _tool(t: Tool, *, aliases: bool) -> worker_pb2.Tool:
    output = t.signature.result.schema(aliases=True) if aliases else t.signature.output_schema
    return worker_pb2.Tool(
        name=t.name,
        description=t.description,
        input_schema=t.signature.input_schema,
        output_schema=output,
        types=types_of(t.signature, aliases=aliases),
        stream=t.signature.stream,
        input_stream=t.signature.input,
        idempotent=t.idempotent,
        cancel=t.cancel,
        timeout_us=int((t.timeout or 0) * 1e6),
    )
