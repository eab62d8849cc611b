"""Echo servers for callers in Go: servers.py framed SOCKET, or servers.py grpc SOCKET|HOST:PORT."""

import os
import socket
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import byhand
import grpc
import msgspec
from google.protobuf.wrappers_pb2 import BytesValue, StringValue


class Arguments(msgspec.Struct):
    data: bytes


def echo(data: bytes) -> bytes:
    return data


def serve_framed(path: str) -> None:
    """The least that a call can cost: checked arguments, a function, an encoded result."""
    decode, encode = msgspec.msgpack.Decoder(Arguments).decode, msgspec.msgpack.Encoder().encode
    with socket.create_server(path, family=socket.AF_UNIX) as listener:
        print("ready", flush=True)
        conn, _ = listener.accept()
    with conn, conn.makefile("rb") as requests:
        while size := requests.read(4):
            answer = encode(echo(decode(requests.read(int.from_bytes(size))).data))
            conn.sendall(len(answer).to_bytes(4) + answer)


def serve_grpc(address: str) -> None:
    codec = (BytesValue.FromString, BytesValue.SerializeToString)

    def unary(request: BytesValue, _context: object) -> BytesValue:
        return BytesValue(value=echo(request.value))

    def times(n: int) -> grpc.RpcMethodHandler:
        def stream(requests: Iterator[BytesValue], context: object) -> Iterator[BytesValue]:
            return (unary(request, context) for request in requests for _ in range(n))

        return grpc.stream_stream_rpc_method_handler(stream, *codec)

    def by_hand(operation: str) -> grpc.RpcMethodHandler:
        def stream(requests: Iterator[StringValue], _context: object) -> Iterator[StringValue]:
            for request in requests:
                for answer in byhand.answers(operation, os.path.dirname(address), request.value):
                    yield StringValue(value=answer)

        text_codec = (StringValue.FromString, StringValue.SerializeToString)
        return grpc.stream_stream_rpc_method_handler(stream, *text_codec)

    methods = {f"Times{n}": times(n) for n in (1, 1000)}
    methods |= {operation: by_hand(operation) for operation in byhand.OPERATIONS}
    methods["Unary"] = grpc.unary_unary_rpc_method_handler(unary, *codec)
    server = grpc.server(
        ThreadPoolExecutor(4),
        handlers=[grpc.method_handlers_generic_handler("Echo", methods)],
        options=[("grpc.max_receive_message_length", -1)],
    )
    port = server.add_insecure_port(f"unix:{address}" if "/" in address else address)
    server.start()
    print(port, flush=True)
    sys.stdin.read()  # until the benchmark has ended


if __name__ == "__main__":
    {"framed": serve_framed, "grpc": serve_grpc}[sys.argv[1]](sys.argv[2])
