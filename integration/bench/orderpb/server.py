"""A gRPC server that answers an order with the same order: server.py SOCKET."""

import sys
from concurrent.futures import ThreadPoolExecutor

import grpc
from order_pb2 import Order


def echo(order: Order, _context: object) -> Order:
    return order


def main(path: str) -> None:
    method = grpc.unary_unary_rpc_method_handler(echo, Order.FromString, Order.SerializeToString)
    service = grpc.method_handlers_generic_handler("bench.Orders", {"Echo": method})
    server = grpc.server(ThreadPoolExecutor(4), handlers=[service])
    server.add_insecure_port(f"unix:{path}")
    server.start()
    print("ready", flush=True)
    sys.stdin.read()  # until the benchmark has ended


if __name__ == "__main__":
    main(sys.argv[1])
