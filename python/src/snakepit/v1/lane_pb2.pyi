from snakepit.v1 import error_pb2 as _error_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Form(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    FORM_UNSPECIFIED: _ClassVar[Form]
    FORM_JSON: _ClassVar[Form]
    FORM_BOTH: _ClassVar[Form]

class Keep(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    KEEP_UNSPECIFIED: _ClassVar[Keep]
    KEEP_RESUMABLE: _ClassVar[Keep]
    KEEP_NAMED: _ClassVar[Keep]
FORM_UNSPECIFIED: Form
FORM_JSON: Form
FORM_BOTH: Form
KEEP_UNSPECIFIED: Keep
KEEP_RESUMABLE: Keep
KEEP_NAMED: Keep

class Frame(_message.Message):
    __slots__ = ("call_id", "more", "optional", "hello", "call", "data", "half_close", "end", "cancel", "credit", "ping", "pong", "drain", "progress", "log_level", "loan_return")
    CALL_ID_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    OPTIONAL_FIELD_NUMBER: _ClassVar[int]
    HELLO_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    HALF_CLOSE_FIELD_NUMBER: _ClassVar[int]
    END_FIELD_NUMBER: _ClassVar[int]
    CANCEL_FIELD_NUMBER: _ClassVar[int]
    CREDIT_FIELD_NUMBER: _ClassVar[int]
    PING_FIELD_NUMBER: _ClassVar[int]
    PONG_FIELD_NUMBER: _ClassVar[int]
    DRAIN_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    LOG_LEVEL_FIELD_NUMBER: _ClassVar[int]
    LOAN_RETURN_FIELD_NUMBER: _ClassVar[int]
    call_id: int
    more: bool
    optional: bool
    hello: Hello
    call: Call
    data: Data
    half_close: HalfClose
    end: End
    cancel: Cancel
    credit: Credit
    ping: Ping
    pong: Pong
    drain: Drain
    progress: Progress
    log_level: LogLevel
    loan_return: LoanReturn
    def __init__(self, call_id: _Optional[int] = ..., more: bool = ..., optional: bool = ..., hello: _Optional[_Union[Hello, _Mapping]] = ..., call: _Optional[_Union[Call, _Mapping]] = ..., data: _Optional[_Union[Data, _Mapping]] = ..., half_close: _Optional[_Union[HalfClose, _Mapping]] = ..., end: _Optional[_Union[End, _Mapping]] = ..., cancel: _Optional[_Union[Cancel, _Mapping]] = ..., credit: _Optional[_Union[Credit, _Mapping]] = ..., ping: _Optional[_Union[Ping, _Mapping]] = ..., pong: _Optional[_Union[Pong, _Mapping]] = ..., drain: _Optional[_Union[Drain, _Mapping]] = ..., progress: _Optional[_Union[Progress, _Mapping]] = ..., log_level: _Optional[_Union[LogLevel, _Mapping]] = ..., loan_return: _Optional[_Union[LoanReturn, _Mapping]] = ...) -> None: ...

class Hello(_message.Message):
    __slots__ = ("version_min", "version_max", "max_frame", "max_payload", "call_window", "lane_window", "max_calls", "features", "token", "agent", "loan_threshold")
    VERSION_MIN_FIELD_NUMBER: _ClassVar[int]
    VERSION_MAX_FIELD_NUMBER: _ClassVar[int]
    MAX_FRAME_FIELD_NUMBER: _ClassVar[int]
    MAX_PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    CALL_WINDOW_FIELD_NUMBER: _ClassVar[int]
    LANE_WINDOW_FIELD_NUMBER: _ClassVar[int]
    MAX_CALLS_FIELD_NUMBER: _ClassVar[int]
    FEATURES_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    AGENT_FIELD_NUMBER: _ClassVar[int]
    LOAN_THRESHOLD_FIELD_NUMBER: _ClassVar[int]
    version_min: int
    version_max: int
    max_frame: int
    max_payload: int
    call_window: int
    lane_window: int
    max_calls: int
    features: _containers.RepeatedScalarFieldContainer[str]
    token: bytes
    agent: str
    loan_threshold: int
    def __init__(self, version_min: _Optional[int] = ..., version_max: _Optional[int] = ..., max_frame: _Optional[int] = ..., max_payload: _Optional[int] = ..., call_window: _Optional[int] = ..., lane_window: _Optional[int] = ..., max_calls: _Optional[int] = ..., features: _Optional[_Iterable[str]] = ..., token: _Optional[bytes] = ..., agent: _Optional[str] = ..., loan_threshold: _Optional[int] = ...) -> None: ...

class Call(_message.Message):
    __slots__ = ("tool", "payload", "session", "timeout_us", "stream", "input", "id", "parent", "metadata", "epoch", "away", "tables", "loan", "revocable", "keep", "resume", "declared", "digest", "run", "identity", "state", "form")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    TOOL_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_US_FIELD_NUMBER: _ClassVar[int]
    STREAM_FIELD_NUMBER: _ClassVar[int]
    INPUT_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    PARENT_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    EPOCH_FIELD_NUMBER: _ClassVar[int]
    AWAY_FIELD_NUMBER: _ClassVar[int]
    TABLES_FIELD_NUMBER: _ClassVar[int]
    LOAN_FIELD_NUMBER: _ClassVar[int]
    REVOCABLE_FIELD_NUMBER: _ClassVar[int]
    KEEP_FIELD_NUMBER: _ClassVar[int]
    RESUME_FIELD_NUMBER: _ClassVar[int]
    DECLARED_FIELD_NUMBER: _ClassVar[int]
    DIGEST_FIELD_NUMBER: _ClassVar[int]
    RUN_FIELD_NUMBER: _ClassVar[int]
    IDENTITY_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    FORM_FIELD_NUMBER: _ClassVar[int]
    tool: str
    payload: bytes
    session: str
    timeout_us: int
    stream: bool
    input: bool
    id: str
    parent: int
    metadata: _containers.ScalarMap[str, str]
    epoch: int
    away: bool
    tables: bool
    loan: Loan
    revocable: bool
    keep: Keep
    resume: bool
    declared: bool
    digest: int
    run: int
    identity: str
    state: bytes
    form: Form
    def __init__(self, tool: _Optional[str] = ..., payload: _Optional[bytes] = ..., session: _Optional[str] = ..., timeout_us: _Optional[int] = ..., stream: bool = ..., input: bool = ..., id: _Optional[str] = ..., parent: _Optional[int] = ..., metadata: _Optional[_Mapping[str, str]] = ..., epoch: _Optional[int] = ..., away: bool = ..., tables: bool = ..., loan: _Optional[_Union[Loan, _Mapping]] = ..., revocable: bool = ..., keep: _Optional[_Union[Keep, str]] = ..., resume: bool = ..., declared: bool = ..., digest: _Optional[int] = ..., run: _Optional[int] = ..., identity: _Optional[str] = ..., state: _Optional[bytes] = ..., form: _Optional[_Union[Form, str]] = ...) -> None: ...

class Loan(_message.Message):
    __slots__ = ("offset", "length")
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    LENGTH_FIELD_NUMBER: _ClassVar[int]
    offset: int
    length: int
    def __init__(self, offset: _Optional[int] = ..., length: _Optional[int] = ...) -> None: ...

class LoanReturn(_message.Message):
    __slots__ = ("offsets", "idle")
    OFFSETS_FIELD_NUMBER: _ClassVar[int]
    IDLE_FIELD_NUMBER: _ClassVar[int]
    offsets: _containers.RepeatedScalarFieldContainer[int]
    idle: bool
    def __init__(self, offsets: _Optional[_Iterable[int]] = ..., idle: bool = ...) -> None: ...

class Data(_message.Message):
    __slots__ = ("payload",)
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    payload: bytes
    def __init__(self, payload: _Optional[bytes] = ...) -> None: ...

class HalfClose(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class End(_message.Message):
    __slots__ = ("payload", "error", "loan", "revoked", "asked_for_memory", "checkpoint")
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    LOAN_FIELD_NUMBER: _ClassVar[int]
    REVOKED_FIELD_NUMBER: _ClassVar[int]
    ASKED_FOR_MEMORY_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_FIELD_NUMBER: _ClassVar[int]
    payload: bytes
    error: _error_pb2.Error
    loan: Loan
    revoked: bool
    asked_for_memory: bool
    checkpoint: bytes
    def __init__(self, payload: _Optional[bytes] = ..., error: _Optional[_Union[_error_pb2.Error, _Mapping]] = ..., loan: _Optional[_Union[Loan, _Mapping]] = ..., revoked: bool = ..., asked_for_memory: bool = ..., checkpoint: _Optional[bytes] = ...) -> None: ...

class Cancel(_message.Message):
    __slots__ = ("reason",)
    REASON_FIELD_NUMBER: _ClassVar[int]
    reason: str
    def __init__(self, reason: _Optional[str] = ...) -> None: ...

class Credit(_message.Message):
    __slots__ = ("bytes",)
    BYTES_FIELD_NUMBER: _ClassVar[int]
    bytes: int
    def __init__(self, bytes: _Optional[int] = ...) -> None: ...

class Ping(_message.Message):
    __slots__ = ("nonce",)
    NONCE_FIELD_NUMBER: _ClassVar[int]
    nonce: int
    def __init__(self, nonce: _Optional[int] = ...) -> None: ...

class Pong(_message.Message):
    __slots__ = ("nonce", "busy_us")
    NONCE_FIELD_NUMBER: _ClassVar[int]
    BUSY_US_FIELD_NUMBER: _ClassVar[int]
    nonce: int
    busy_us: int
    def __init__(self, nonce: _Optional[int] = ..., busy_us: _Optional[int] = ...) -> None: ...

class Drain(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class Progress(_message.Message):
    __slots__ = ("done", "total", "message")
    DONE_FIELD_NUMBER: _ClassVar[int]
    TOTAL_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    done: float
    total: float
    message: str
    def __init__(self, done: _Optional[float] = ..., total: _Optional[float] = ..., message: _Optional[str] = ...) -> None: ...

class LogLevel(_message.Message):
    __slots__ = ("level",)
    LEVEL_FIELD_NUMBER: _ClassVar[int]
    level: str
    def __init__(self, level: _Optional[str] = ...) -> None: ...
