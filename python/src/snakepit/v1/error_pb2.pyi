from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Error(_message.Message):
    __slots__ = ("reason", "message", "may_have_run", "path", "hint", "where", "exception", "exit", "retry_after_us", "diagnosis", "horizon_us", "not_begun", "ran", "faults", "more_faults", "response", "origin", "public", "inner_origin")
    REASON_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    MAY_HAVE_RUN_FIELD_NUMBER: _ClassVar[int]
    PATH_FIELD_NUMBER: _ClassVar[int]
    HINT_FIELD_NUMBER: _ClassVar[int]
    WHERE_FIELD_NUMBER: _ClassVar[int]
    EXCEPTION_FIELD_NUMBER: _ClassVar[int]
    EXIT_FIELD_NUMBER: _ClassVar[int]
    RETRY_AFTER_US_FIELD_NUMBER: _ClassVar[int]
    CLASS_FIELD_NUMBER: _ClassVar[int]
    DIAGNOSIS_FIELD_NUMBER: _ClassVar[int]
    HORIZON_US_FIELD_NUMBER: _ClassVar[int]
    NOT_BEGUN_FIELD_NUMBER: _ClassVar[int]
    RAN_FIELD_NUMBER: _ClassVar[int]
    FAULTS_FIELD_NUMBER: _ClassVar[int]
    MORE_FAULTS_FIELD_NUMBER: _ClassVar[int]
    RESPONSE_FIELD_NUMBER: _ClassVar[int]
    ORIGIN_FIELD_NUMBER: _ClassVar[int]
    PUBLIC_FIELD_NUMBER: _ClassVar[int]
    INNER_ORIGIN_FIELD_NUMBER: _ClassVar[int]
    reason: str
    message: str
    may_have_run: bool
    path: str
    hint: str
    where: Where
    exception: Exception
    exit: Exit
    retry_after_us: int
    diagnosis: Diagnosis
    horizon_us: int
    not_begun: bool
    ran: bool
    faults: _containers.RepeatedCompositeFieldContainer[Fault]
    more_faults: bool
    response: ErrorResponse
    origin: str
    public: str
    inner_origin: str
    def __init__(self, reason: _Optional[str] = ..., message: _Optional[str] = ..., may_have_run: bool = ..., path: _Optional[str] = ..., hint: _Optional[str] = ..., where: _Optional[_Union[Where, _Mapping]] = ..., exception: _Optional[_Union[Exception, _Mapping]] = ..., exit: _Optional[_Union[Exit, _Mapping]] = ..., retry_after_us: _Optional[int] = ..., diagnosis: _Optional[_Union[Diagnosis, _Mapping]] = ..., horizon_us: _Optional[int] = ..., not_begun: bool = ..., ran: bool = ..., faults: _Optional[_Iterable[_Union[Fault, _Mapping]]] = ..., more_faults: bool = ..., response: _Optional[_Union[ErrorResponse, _Mapping]] = ..., origin: _Optional[str] = ..., public: _Optional[str] = ..., inner_origin: _Optional[str] = ..., **kwargs) -> None: ...

class Fault(_message.Message):
    __slots__ = ("path", "detail")
    PATH_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    path: str
    detail: str
    def __init__(self, path: _Optional[str] = ..., detail: _Optional[str] = ...) -> None: ...

class ErrorResponse(_message.Message):
    __slots__ = ("status", "headers", "detail", "data")
    class HeadersEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    STATUS_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    status: int
    headers: _containers.ScalarMap[str, str]
    detail: str
    data: str
    def __init__(self, status: _Optional[int] = ..., headers: _Optional[_Mapping[str, str]] = ..., detail: _Optional[str] = ..., data: _Optional[str] = ...) -> None: ...

class Diagnosis(_message.Message):
    __slots__ = ("stack", "log", "memory", "run_time_us")
    STACK_FIELD_NUMBER: _ClassVar[int]
    LOG_FIELD_NUMBER: _ClassVar[int]
    MEMORY_FIELD_NUMBER: _ClassVar[int]
    RUN_TIME_US_FIELD_NUMBER: _ClassVar[int]
    stack: _containers.RepeatedCompositeFieldContainer[StackFrame]
    log: _containers.RepeatedScalarFieldContainer[str]
    memory: int
    run_time_us: int
    def __init__(self, stack: _Optional[_Iterable[_Union[StackFrame, _Mapping]]] = ..., log: _Optional[_Iterable[str]] = ..., memory: _Optional[int] = ..., run_time_us: _Optional[int] = ...) -> None: ...

class StackFrame(_message.Message):
    __slots__ = ("file", "line", "function")
    FILE_FIELD_NUMBER: _ClassVar[int]
    LINE_FIELD_NUMBER: _ClassVar[int]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    file: str
    line: int
    function: str
    def __init__(self, file: _Optional[str] = ..., line: _Optional[int] = ..., function: _Optional[str] = ...) -> None: ...

class Where(_message.Message):
    __slots__ = ("node", "pool", "worker", "session", "tool", "call")
    NODE_FIELD_NUMBER: _ClassVar[int]
    POOL_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    TOOL_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    node: str
    pool: str
    worker: str
    session: str
    tool: str
    call: str
    def __init__(self, node: _Optional[str] = ..., pool: _Optional[str] = ..., worker: _Optional[str] = ..., session: _Optional[str] = ..., tool: _Optional[str] = ..., call: _Optional[str] = ...) -> None: ...

class Exception(_message.Message):
    __slots__ = ("type", "bases", "message", "traceback", "notes", "details", "causes", "members")
    class DetailsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    TYPE_FIELD_NUMBER: _ClassVar[int]
    BASES_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    TRACEBACK_FIELD_NUMBER: _ClassVar[int]
    NOTES_FIELD_NUMBER: _ClassVar[int]
    DETAILS_FIELD_NUMBER: _ClassVar[int]
    CAUSES_FIELD_NUMBER: _ClassVar[int]
    MEMBERS_FIELD_NUMBER: _ClassVar[int]
    type: str
    bases: _containers.RepeatedScalarFieldContainer[str]
    message: str
    traceback: str
    notes: _containers.RepeatedScalarFieldContainer[str]
    details: _containers.ScalarMap[str, str]
    causes: _containers.RepeatedCompositeFieldContainer[Exception]
    members: _containers.RepeatedCompositeFieldContainer[Exception]
    def __init__(self, type: _Optional[str] = ..., bases: _Optional[_Iterable[str]] = ..., message: _Optional[str] = ..., traceback: _Optional[str] = ..., notes: _Optional[_Iterable[str]] = ..., details: _Optional[_Mapping[str, str]] = ..., causes: _Optional[_Iterable[_Union[Exception, _Mapping]]] = ..., members: _Optional[_Iterable[_Union[Exception, _Mapping]]] = ...) -> None: ...

class Exit(_message.Message):
    __slots__ = ("code", "signal", "stderr")
    CODE_FIELD_NUMBER: _ClassVar[int]
    SIGNAL_FIELD_NUMBER: _ClassVar[int]
    STDERR_FIELD_NUMBER: _ClassVar[int]
    code: int
    signal: str
    stderr: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, code: _Optional[int] = ..., signal: _Optional[str] = ..., stderr: _Optional[_Iterable[str]] = ...) -> None: ...
