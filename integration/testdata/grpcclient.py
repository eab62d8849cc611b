"""Calls a tool with grpcio alone, and prints what it gets of the error.

Usage: grpcclient.py TARGET TOOL
"""

import json
import sys

import grpc
from google.protobuf import any_pb2
from snakepit.v1 import error_pb2, host_pb2, host_pb2_grpc


def error_in(status: bytes) -> error_pb2.Error:
    """Finds the detail of a google.rpc.Status: its third field, an Any."""
    start = status.index(b"\x1a", status.index(b"type.googleapis.com/snakepit.v1.Error") - 6)
    size, at, shift = 0, start + 1, 0
    while True:
        byte = status[at]
        size, at, shift = size | (byte & 0x7F) << shift, at + 1, shift + 7
        if byte < 0x80:
            break
    detail, found = any_pb2.Any.FromString(status[at : at + size]), error_pb2.Error()
    detail.Unpack(found)
    return found


def main() -> None:
    target, tool = sys.argv[1:]
    with grpc.insecure_channel(target) as channel:
        request = host_pb2.HostCallRequest(
            invocation=host_pb2.Invocation(tool=tool), payload=b"\x80"
        )
        try:
            host_pb2_grpc.HostStub(channel).Call(request, timeout=60)
        except grpc.RpcError as e:
            found = error_in(dict(e.trailing_metadata())["grpc-status-details-bin"])
            x = found.exception
            said = {
                "code": e.code().name,
                "text": e.details(),
                "reason": found.reason,
                "type": x.type,
                "message": x.message,
                "traceback": x.traceback,
            }
            print(json.dumps(said))


main()
