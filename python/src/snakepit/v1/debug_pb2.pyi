from snakepit.v1 import error_pb2 as _error_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class StacksRequest(_message.Message):
    __slots__ = ("worker", "sample_us")
    WORKER_FIELD_NUMBER: _ClassVar[int]
    SAMPLE_US_FIELD_NUMBER: _ClassVar[int]
    worker: str
    sample_us: int
    def __init__(self, worker: _Optional[str] = ..., sample_us: _Optional[int] = ...) -> None: ...

class StacksResponse(_message.Message):
    __slots__ = ("stacks",)
    STACKS_FIELD_NUMBER: _ClassVar[int]
    stacks: _containers.RepeatedCompositeFieldContainer[Stack]
    def __init__(self, stacks: _Optional[_Iterable[_Union[Stack, _Mapping]]] = ...) -> None: ...

class Stack(_message.Message):
    __slots__ = ("thread", "call", "frames", "time_us")
    THREAD_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    FRAMES_FIELD_NUMBER: _ClassVar[int]
    TIME_US_FIELD_NUMBER: _ClassVar[int]
    thread: str
    call: str
    frames: _containers.RepeatedCompositeFieldContainer[_error_pb2.StackFrame]
    time_us: int
    def __init__(self, thread: _Optional[str] = ..., call: _Optional[str] = ..., frames: _Optional[_Iterable[_Union[_error_pb2.StackFrame, _Mapping]]] = ..., time_us: _Optional[int] = ...) -> None: ...
