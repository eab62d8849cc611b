from google.protobuf import duration_pb2 as _duration_pb2
from snakepit.v1 import lane_pb2 as _lane_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class DescribeRequest(_message.Message):
    __slots__ = ("result_aliases",)
    RESULT_ALIASES_FIELD_NUMBER: _ClassVar[int]
    result_aliases: bool
    def __init__(self, result_aliases: bool = ...) -> None: ...

class DescribeResponse(_message.Message):
    __slots__ = ("adapter", "tools", "sdk_version", "runtime_version", "runtime", "slots", "capabilities", "pid", "batch_slots", "declares_results", "knows_whole_results", "has_async_tools", "buffer_scope", "sandbox_targets", "edition", "batch_tools")
    class SandboxTargetsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    ADAPTER_FIELD_NUMBER: _ClassVar[int]
    TOOLS_FIELD_NUMBER: _ClassVar[int]
    SDK_VERSION_FIELD_NUMBER: _ClassVar[int]
    RUNTIME_VERSION_FIELD_NUMBER: _ClassVar[int]
    RUNTIME_FIELD_NUMBER: _ClassVar[int]
    SLOTS_FIELD_NUMBER: _ClassVar[int]
    CAPABILITIES_FIELD_NUMBER: _ClassVar[int]
    PID_FIELD_NUMBER: _ClassVar[int]
    BATCH_SLOTS_FIELD_NUMBER: _ClassVar[int]
    DECLARES_RESULTS_FIELD_NUMBER: _ClassVar[int]
    KNOWS_WHOLE_RESULTS_FIELD_NUMBER: _ClassVar[int]
    HAS_ASYNC_TOOLS_FIELD_NUMBER: _ClassVar[int]
    BUFFER_SCOPE_FIELD_NUMBER: _ClassVar[int]
    SANDBOX_TARGETS_FIELD_NUMBER: _ClassVar[int]
    EDITION_FIELD_NUMBER: _ClassVar[int]
    BATCH_TOOLS_FIELD_NUMBER: _ClassVar[int]
    adapter: str
    tools: _containers.RepeatedCompositeFieldContainer[Tool]
    sdk_version: str
    runtime_version: str
    runtime: str
    slots: int
    capabilities: _containers.RepeatedScalarFieldContainer[str]
    pid: int
    batch_slots: int
    declares_results: bool
    knows_whole_results: bool
    has_async_tools: bool
    buffer_scope: str
    sandbox_targets: _containers.ScalarMap[str, str]
    edition: int
    batch_tools: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, adapter: _Optional[str] = ..., tools: _Optional[_Iterable[_Union[Tool, _Mapping]]] = ..., sdk_version: _Optional[str] = ..., runtime_version: _Optional[str] = ..., runtime: _Optional[str] = ..., slots: _Optional[int] = ..., capabilities: _Optional[_Iterable[str]] = ..., pid: _Optional[int] = ..., batch_slots: _Optional[int] = ..., declares_results: bool = ..., knows_whole_results: bool = ..., has_async_tools: bool = ..., buffer_scope: _Optional[str] = ..., sandbox_targets: _Optional[_Mapping[str, str]] = ..., edition: _Optional[int] = ..., batch_tools: _Optional[_Iterable[str]] = ...) -> None: ...

class Tool(_message.Message):
    __slots__ = ("name", "description", "input_schema", "output_schema", "stream", "input_stream", "idempotent", "cancel", "timeout_us", "types")
    NAME_FIELD_NUMBER: _ClassVar[int]
    DESCRIPTION_FIELD_NUMBER: _ClassVar[int]
    INPUT_SCHEMA_FIELD_NUMBER: _ClassVar[int]
    OUTPUT_SCHEMA_FIELD_NUMBER: _ClassVar[int]
    STREAM_FIELD_NUMBER: _ClassVar[int]
    INPUT_STREAM_FIELD_NUMBER: _ClassVar[int]
    IDEMPOTENT_FIELD_NUMBER: _ClassVar[int]
    CANCEL_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_US_FIELD_NUMBER: _ClassVar[int]
    TYPES_FIELD_NUMBER: _ClassVar[int]
    name: str
    description: str
    input_schema: str
    output_schema: str
    stream: bool
    input_stream: str
    idempotent: bool
    cancel: str
    timeout_us: int
    types: str
    def __init__(self, name: _Optional[str] = ..., description: _Optional[str] = ..., input_schema: _Optional[str] = ..., output_schema: _Optional[str] = ..., stream: bool = ..., input_stream: _Optional[str] = ..., idempotent: bool = ..., cancel: _Optional[str] = ..., timeout_us: _Optional[int] = ..., types: _Optional[str] = ...) -> None: ...

class AttachRequest(_message.Message):
    __slots__ = ("host", "incarnation", "worker", "settings")
    HOST_FIELD_NUMBER: _ClassVar[int]
    INCARNATION_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    host: str
    incarnation: int
    worker: str
    settings: WorkerSettings
    def __init__(self, host: _Optional[str] = ..., incarnation: _Optional[int] = ..., worker: _Optional[str] = ..., settings: _Optional[_Union[WorkerSettings, _Mapping]] = ...) -> None: ...

class WorkerSettings(_message.Message):
    __slots__ = ("strict_results", "max_payload", "stop_timeout", "resume_calls", "result_ttl", "result_aliases", "check_results", "tells_callers", "whole_results")
    STRICT_RESULTS_FIELD_NUMBER: _ClassVar[int]
    MAX_PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    STOP_TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    RESUME_CALLS_FIELD_NUMBER: _ClassVar[int]
    RESULT_TTL_FIELD_NUMBER: _ClassVar[int]
    RESULT_ALIASES_FIELD_NUMBER: _ClassVar[int]
    CHECK_RESULTS_FIELD_NUMBER: _ClassVar[int]
    TELLS_CALLERS_FIELD_NUMBER: _ClassVar[int]
    WHOLE_RESULTS_FIELD_NUMBER: _ClassVar[int]
    strict_results: bool
    max_payload: int
    stop_timeout: _duration_pb2.Duration
    resume_calls: bool
    result_ttl: _duration_pb2.Duration
    result_aliases: bool
    check_results: bool
    tells_callers: bool
    whole_results: bool
    def __init__(self, strict_results: bool = ..., max_payload: _Optional[int] = ..., stop_timeout: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., resume_calls: bool = ..., result_ttl: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., result_aliases: bool = ..., check_results: bool = ..., tells_callers: bool = ..., whole_results: bool = ...) -> None: ...

class AttachResponse(_message.Message):
    __slots__ = ("lane_token", "lane_address", "kept", "stacks")
    LANE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    LANE_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    KEPT_FIELD_NUMBER: _ClassVar[int]
    STACKS_FIELD_NUMBER: _ClassVar[int]
    lane_token: bytes
    lane_address: str
    kept: KeptCalls
    stacks: bool
    def __init__(self, lane_token: _Optional[bytes] = ..., lane_address: _Optional[str] = ..., kept: _Optional[_Union[KeptCalls, _Mapping]] = ..., stacks: bool = ...) -> None: ...

class KeptCalls(_message.Message):
    __slots__ = ("calls", "horizon")
    CALLS_FIELD_NUMBER: _ClassVar[int]
    HORIZON_FIELD_NUMBER: _ClassVar[int]
    calls: _containers.RepeatedCompositeFieldContainer[KeptCall]
    horizon: _duration_pb2.Duration
    def __init__(self, calls: _Optional[_Iterable[_Union[KeptCall, _Mapping]]] = ..., horizon: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class KeptCall(_message.Message):
    __slots__ = ("id", "tool", "session", "stream", "keep", "running", "left", "first_chunk", "digest", "run", "stay", "declared")
    ID_FIELD_NUMBER: _ClassVar[int]
    TOOL_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    STREAM_FIELD_NUMBER: _ClassVar[int]
    KEEP_FIELD_NUMBER: _ClassVar[int]
    RUNNING_FIELD_NUMBER: _ClassVar[int]
    LEFT_FIELD_NUMBER: _ClassVar[int]
    FIRST_CHUNK_FIELD_NUMBER: _ClassVar[int]
    DIGEST_FIELD_NUMBER: _ClassVar[int]
    RUN_FIELD_NUMBER: _ClassVar[int]
    STAY_FIELD_NUMBER: _ClassVar[int]
    DECLARED_FIELD_NUMBER: _ClassVar[int]
    id: str
    tool: str
    session: str
    stream: bool
    keep: _lane_pb2.Keep
    running: bool
    left: _duration_pb2.Duration
    first_chunk: int
    digest: int
    run: int
    stay: int
    declared: bool
    def __init__(self, id: _Optional[str] = ..., tool: _Optional[str] = ..., session: _Optional[str] = ..., stream: bool = ..., keep: _Optional[_Union[_lane_pb2.Keep, str]] = ..., running: bool = ..., left: _Optional[_Union[_duration_pb2.Duration, _Mapping]] = ..., first_chunk: _Optional[int] = ..., digest: _Optional[int] = ..., run: _Optional[int] = ..., stay: _Optional[int] = ..., declared: bool = ...) -> None: ...

class WorkerCallRequest(_message.Message):
    __slots__ = ("tool", "payload", "content_type", "session", "metadata")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    TOOL_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    CONTENT_TYPE_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    tool: str
    payload: bytes
    content_type: str
    session: str
    metadata: _containers.ScalarMap[str, str]
    def __init__(self, tool: _Optional[str] = ..., payload: _Optional[bytes] = ..., content_type: _Optional[str] = ..., session: _Optional[str] = ..., metadata: _Optional[_Mapping[str, str]] = ...) -> None: ...

class WorkerCallResponse(_message.Message):
    __slots__ = ("payload",)
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    payload: bytes
    def __init__(self, payload: _Optional[bytes] = ...) -> None: ...

class WorkerStreamRequest(_message.Message):
    __slots__ = ("tool", "payload", "content_type", "session", "metadata")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    TOOL_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    CONTENT_TYPE_FIELD_NUMBER: _ClassVar[int]
    SESSION_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    tool: str
    payload: bytes
    content_type: str
    session: str
    metadata: _containers.ScalarMap[str, str]
    def __init__(self, tool: _Optional[str] = ..., payload: _Optional[bytes] = ..., content_type: _Optional[str] = ..., session: _Optional[str] = ..., metadata: _Optional[_Mapping[str, str]] = ...) -> None: ...

class WorkerStreamResponse(_message.Message):
    __slots__ = ("payload",)
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    payload: bytes
    def __init__(self, payload: _Optional[bytes] = ...) -> None: ...

class LaneRequest(_message.Message):
    __slots__ = ("frames",)
    FRAMES_FIELD_NUMBER: _ClassVar[int]
    frames: _containers.RepeatedCompositeFieldContainer[_lane_pb2.Frame]
    def __init__(self, frames: _Optional[_Iterable[_Union[_lane_pb2.Frame, _Mapping]]] = ...) -> None: ...

class LaneResponse(_message.Message):
    __slots__ = ("frames",)
    FRAMES_FIELD_NUMBER: _ClassVar[int]
    frames: _containers.RepeatedCompositeFieldContainer[_lane_pb2.Frame]
    def __init__(self, frames: _Optional[_Iterable[_Union[_lane_pb2.Frame, _Mapping]]] = ...) -> None: ...

class DrainRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class DrainResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...
