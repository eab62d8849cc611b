from snakepit.v1 import policy_pb2 as _policy_pb2
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Optional as _Optional

DESCRIPTOR: _descriptor.FileDescriptor

class MuxOpenRequest(_message.Message):
    __slots__ = ("frames",)
    FRAMES_FIELD_NUMBER: _ClassVar[int]
    frames: bytes
    def __init__(self, frames: _Optional[bytes] = ...) -> None: ...

class MuxOpenResponse(_message.Message):
    __slots__ = ("frames", "ticket")
    FRAMES_FIELD_NUMBER: _ClassVar[int]
    TICKET_FIELD_NUMBER: _ClassVar[int]
    frames: bytes
    ticket: bytes
    def __init__(self, frames: _Optional[bytes] = ..., ticket: _Optional[bytes] = ...) -> None: ...
