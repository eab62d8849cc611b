from google.protobuf import timestamp_pb2 as _timestamp_pb2
from snakepit.v1 import debug_pb2 as _debug_pb2
from snakepit.v1 import host_pb2 as _host_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ActivityReadRequest(_message.Message):
    __slots__ = ("list", "pools", "search", "level")
    LIST_FIELD_NUMBER: _ClassVar[int]
    POOLS_FIELD_NUMBER: _ClassVar[int]
    SEARCH_FIELD_NUMBER: _ClassVar[int]
    LEVEL_FIELD_NUMBER: _ClassVar[int]
    list: str
    pools: _containers.RepeatedScalarFieldContainer[str]
    search: str
    level: str
    def __init__(self, list: _Optional[str] = ..., pools: _Optional[_Iterable[str]] = ..., search: _Optional[str] = ..., level: _Optional[str] = ...) -> None: ...

class ActivityReadResponse(_message.Message):
    __slots__ = ("workers", "tools", "entries")
    WORKERS_FIELD_NUMBER: _ClassVar[int]
    TOOLS_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    workers: _containers.RepeatedCompositeFieldContainer[_host_pb2.WorkerStatus]
    tools: _containers.RepeatedCompositeFieldContainer[ActivityTool]
    entries: _containers.RepeatedCompositeFieldContainer[ActivityEntry]
    def __init__(self, workers: _Optional[_Iterable[_Union[_host_pb2.WorkerStatus, _Mapping]]] = ..., tools: _Optional[_Iterable[_Union[ActivityTool, _Mapping]]] = ..., entries: _Optional[_Iterable[_Union[ActivityEntry, _Mapping]]] = ...) -> None: ...

class ActivityTool(_message.Message):
    __slots__ = ("pool", "tool", "ok", "errors", "run_time")
    class ErrorsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: int
        def __init__(self, key: _Optional[str] = ..., value: _Optional[int] = ...) -> None: ...
    POOL_FIELD_NUMBER: _ClassVar[int]
    TOOL_FIELD_NUMBER: _ClassVar[int]
    OK_FIELD_NUMBER: _ClassVar[int]
    ERRORS_FIELD_NUMBER: _ClassVar[int]
    RUN_TIME_FIELD_NUMBER: _ClassVar[int]
    pool: str
    tool: str
    ok: int
    errors: _containers.ScalarMap[str, int]
    run_time: _host_pb2.Histogram
    def __init__(self, pool: _Optional[str] = ..., tool: _Optional[str] = ..., ok: _Optional[int] = ..., errors: _Optional[_Mapping[str, int]] = ..., run_time: _Optional[_Union[_host_pb2.Histogram, _Mapping]] = ...) -> None: ...

class ActivityEntry(_message.Message):
    __slots__ = ("number", "at", "count", "node", "pool", "worker", "tool", "session", "call", "reason", "level", "message", "detail")
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    AT_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    NODE_FIELD_NUMBER: _ClassVar[int]
    POOL_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    TOOL_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    LEVEL_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    number: int
    at: _timestamp_pb2.Timestamp
    count: int
    node: str
    pool: str
    worker: str
    tool: str
    session: str
    call: str
    reason: str
    level: str
    message: str
    detail: str
    def __init__(self, number: _Optional[int] = ..., at: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., count: _Optional[int] = ..., node: _Optional[str] = ..., pool: _Optional[str] = ..., worker: _Optional[str] = ..., tool: _Optional[str] = ..., session: _Optional[str] = ..., call: _Optional[str] = ..., reason: _Optional[str] = ..., level: _Optional[str] = ..., message: _Optional[str] = ..., detail: _Optional[str] = ...) -> None: ...

class ActivityCommandRequest(_message.Message):
    __slots__ = ("command", "worker", "pools")
    COMMAND_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    POOLS_FIELD_NUMBER: _ClassVar[int]
    command: str
    worker: str
    pools: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, command: _Optional[str] = ..., worker: _Optional[str] = ..., pools: _Optional[_Iterable[str]] = ...) -> None: ...

class ActivityCommandResponse(_message.Message):
    __slots__ = ("stacks",)
    STACKS_FIELD_NUMBER: _ClassVar[int]
    stacks: _containers.RepeatedCompositeFieldContainer[_debug_pb2.Stack]
    def __init__(self, stacks: _Optional[_Iterable[_Union[_debug_pb2.Stack, _Mapping]]] = ...) -> None: ...
