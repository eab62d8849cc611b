"""gRPC's health service, without the package grpcio-health-checking.

Some releases of that package allow an older protobuf than their generated code runs on, so
importing it could stop a start. Each of the service's two messages has only the field number 1.
On the wire they equal two of protobuf's own wrappers, so this module adds nothing to the
descriptor pool, and a plugin is free to import any copy of health.proto.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

import grpc
import grpc.aio
from google.protobuf.wrappers_pb2 import Int32Value, StringValue

if TYPE_CHECKING:
    Context = grpc.aio.ServicerContext[StringValue, Int32Value]

# The server as a whole, and the name for which a go-plugin host asks.
_SERVED: Final = ("", "plugin")

# Values of HealthCheckResponse.ServingStatus.
_SERVING: Final = 1
_SERVICE_UNKNOWN: Final = 3


def add_health(server: grpc.aio.Server) -> None:
    """Adds grpc.health.v1.Health to a server."""
    read, write = StringValue.FromString, Int32Value.SerializeToString
    methods: dict[str, grpc.RpcMethodHandler[StringValue, Int32Value]] = {
        "Check": grpc.unary_unary_rpc_method_handler(_check, read, write),
        "Watch": grpc.unary_stream_rpc_method_handler(_watch, read, write),
    }
    service = grpc.method_handlers_generic_handler("grpc.health.v1.Health", methods)
    server.add_generic_rpc_handlers([service])


async def _check(name: StringValue, context: Context) -> Int32Value:
    if name.value not in _SERVED:
        await context.abort(grpc.StatusCode.NOT_FOUND)
    return Int32Value(value=_SERVING)


async def _watch(name: StringValue, context: Context) -> None:
    status = _SERVING if name.value in _SERVED else _SERVICE_UNKNOWN
    await context.write(Int32Value(value=status))
    # The status never changes. The stream stays open until the client or the server ends it.
    await asyncio.Event().wait()
