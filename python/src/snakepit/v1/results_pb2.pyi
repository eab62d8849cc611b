from snakepit.v1 import error_pb2 as _error_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ResultsTakeRequest(_message.Message):
    __slots__ = ("data",)
    DATA_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    def __init__(self, data: _Optional[bytes] = ...) -> None: ...

class ResultsTakeResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class KeptResult(_message.Message):
    __slots__ = ("key", "keep_ms", "tool", "session", "digest", "stream", "first_chunk", "chunks", "result", "error", "dropped", "copy", "run", "whole", "declared", "delivered", "delivered_until_ms")
    KEY_FIELD_NUMBER: _ClassVar[int]
    KEEP_MS_FIELD_NUMBER: _ClassVar[int]
    TOOL_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    DIGEST_FIELD_NUMBER: _ClassVar[int]
    STREAM_FIELD_NUMBER: _ClassVar[int]
    FIRST_CHUNK_FIELD_NUMBER: _ClassVar[int]
    CHUNKS_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    DROPPED_FIELD_NUMBER: _ClassVar[int]
    COPY_FIELD_NUMBER: _ClassVar[int]
    RUN_FIELD_NUMBER: _ClassVar[int]
    WHOLE_FIELD_NUMBER: _ClassVar[int]
    DECLARED_FIELD_NUMBER: _ClassVar[int]
    DELIVERED_FIELD_NUMBER: _ClassVar[int]
    DELIVERED_UNTIL_MS_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    keep_ms: int
    tool: str
    session: int
    digest: int
    stream: bool
    first_chunk: int
    chunks: _containers.RepeatedScalarFieldContainer[bytes]
    result: bytes
    error: _error_pb2.Error
    dropped: bool
    copy: bool
    run: int
    whole: bool
    declared: bool
    delivered: bool
    delivered_until_ms: int
    def __init__(self, key: _Optional[bytes] = ..., keep_ms: _Optional[int] = ..., tool: _Optional[str] = ..., session: _Optional[int] = ..., digest: _Optional[int] = ..., stream: bool = ..., first_chunk: _Optional[int] = ..., chunks: _Optional[_Iterable[bytes]] = ..., result: _Optional[bytes] = ..., error: _Optional[_Union[_error_pb2.Error, _Mapping]] = ..., dropped: bool = ..., copy: bool = ..., run: _Optional[int] = ..., whole: bool = ..., declared: bool = ..., delivered: bool = ..., delivered_until_ms: _Optional[int] = ...) -> None: ...
