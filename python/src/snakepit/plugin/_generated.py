"""Typed access to gRPC code that has no type annotations."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol

from snakepit.goplugin import broker_pb2_grpc, controller_pb2_grpc, stdio_pb2_grpc

if TYPE_CHECKING:
    import grpc.aio


class _Add(Protocol):
    def __call__(self, servicer: object, server: grpc.aio.Server) -> None: ...


def _adder(module: Any, name: str) -> _Add:
    add: _Add = getattr(module, f"add_{name}Servicer_to_server")
    return add


add_broker = _adder(broker_pb2_grpc, "GRPCBroker")
add_controller = _adder(controller_pb2_grpc, "GRPCController")
add_stdio = _adder(stdio_pb2_grpc, "GRPCStdio")
