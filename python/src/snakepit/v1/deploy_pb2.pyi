from google.protobuf import timestamp_pb2 as _timestamp_pb2
from snakepit.v1 import policy_pb2 as _policy_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class DeployRequest(_message.Message):
    __slots__ = ("bundle", "data", "protect_sessions", "strand_sessions")
    BUNDLE_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    PROTECT_SESSIONS_FIELD_NUMBER: _ClassVar[int]
    STRAND_SESSIONS_FIELD_NUMBER: _ClassVar[int]
    bundle: str
    data: bytes
    protect_sessions: bool
    strand_sessions: bool
    def __init__(self, bundle: _Optional[str] = ..., data: _Optional[bytes] = ..., protect_sessions: bool = ..., strand_sessions: bool = ...) -> None: ...

class DeployResponse(_message.Message):
    __slots__ = ("version",)
    VERSION_FIELD_NUMBER: _ClassVar[int]
    version: DeployVersion
    def __init__(self, version: _Optional[_Union[DeployVersion, _Mapping]] = ...) -> None: ...

class RollBackDeployRequest(_message.Message):
    __slots__ = ("number", "protect_sessions")
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    PROTECT_SESSIONS_FIELD_NUMBER: _ClassVar[int]
    number: int
    protect_sessions: bool
    def __init__(self, number: _Optional[int] = ..., protect_sessions: bool = ...) -> None: ...

class RollBackDeployResponse(_message.Message):
    __slots__ = ("version",)
    VERSION_FIELD_NUMBER: _ClassVar[int]
    version: DeployVersion
    def __init__(self, version: _Optional[_Union[DeployVersion, _Mapping]] = ...) -> None: ...

class RemoveDeployRequest(_message.Message):
    __slots__ = ("pools", "protect_sessions", "strand_sessions")
    POOLS_FIELD_NUMBER: _ClassVar[int]
    PROTECT_SESSIONS_FIELD_NUMBER: _ClassVar[int]
    STRAND_SESSIONS_FIELD_NUMBER: _ClassVar[int]
    pools: _containers.RepeatedScalarFieldContainer[str]
    protect_sessions: bool
    strand_sessions: bool
    def __init__(self, pools: _Optional[_Iterable[str]] = ..., protect_sessions: bool = ..., strand_sessions: bool = ...) -> None: ...

class RemoveDeployResponse(_message.Message):
    __slots__ = ("version",)
    VERSION_FIELD_NUMBER: _ClassVar[int]
    version: DeployVersion
    def __init__(self, version: _Optional[_Union[DeployVersion, _Mapping]] = ...) -> None: ...

class ListDeploysRequest(_message.Message):
    __slots__ = ("consistent",)
    CONSISTENT_FIELD_NUMBER: _ClassVar[int]
    consistent: bool
    def __init__(self, consistent: bool = ...) -> None: ...

class ListDeploysResponse(_message.Message):
    __slots__ = ("state", "tries_checkpoints")
    STATE_FIELD_NUMBER: _ClassVar[int]
    TRIES_CHECKPOINTS_FIELD_NUMBER: _ClassVar[int]
    state: DeployState
    tries_checkpoints: bool
    def __init__(self, state: _Optional[_Union[DeployState, _Mapping]] = ..., tries_checkpoints: bool = ...) -> None: ...

class DeployState(_message.Message):
    __slots__ = ("versions", "current", "rollout", "nodes")
    VERSIONS_FIELD_NUMBER: _ClassVar[int]
    CURRENT_FIELD_NUMBER: _ClassVar[int]
    ROLLOUT_FIELD_NUMBER: _ClassVar[int]
    NODES_FIELD_NUMBER: _ClassVar[int]
    versions: _containers.RepeatedCompositeFieldContainer[DeployVersion]
    current: int
    rollout: int
    nodes: _containers.RepeatedCompositeFieldContainer[DeployNode]
    def __init__(self, versions: _Optional[_Iterable[_Union[DeployVersion, _Mapping]]] = ..., current: _Optional[int] = ..., rollout: _Optional[int] = ..., nodes: _Optional[_Iterable[_Union[DeployNode, _Mapping]]] = ...) -> None: ...

class DeployVersion(_message.Message):
    __slots__ = ("number", "action", "bundle", "pools", "previous", "by", "at", "outcome", "error", "warnings", "protect_sessions")
    NUMBER_FIELD_NUMBER: _ClassVar[int]
    ACTION_FIELD_NUMBER: _ClassVar[int]
    BUNDLE_FIELD_NUMBER: _ClassVar[int]
    POOLS_FIELD_NUMBER: _ClassVar[int]
    PREVIOUS_FIELD_NUMBER: _ClassVar[int]
    BY_FIELD_NUMBER: _ClassVar[int]
    AT_FIELD_NUMBER: _ClassVar[int]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    PROTECT_SESSIONS_FIELD_NUMBER: _ClassVar[int]
    number: int
    action: str
    bundle: str
    pools: _containers.RepeatedScalarFieldContainer[str]
    previous: int
    by: str
    at: _timestamp_pb2.Timestamp
    outcome: str
    error: str
    warnings: _containers.RepeatedScalarFieldContainer[str]
    protect_sessions: bool
    def __init__(self, number: _Optional[int] = ..., action: _Optional[str] = ..., bundle: _Optional[str] = ..., pools: _Optional[_Iterable[str]] = ..., previous: _Optional[int] = ..., by: _Optional[str] = ..., at: _Optional[_Union[_timestamp_pb2.Timestamp, _Mapping]] = ..., outcome: _Optional[str] = ..., error: _Optional[str] = ..., warnings: _Optional[_Iterable[str]] = ..., protect_sessions: bool = ...) -> None: ...

class DeployNode(_message.Message):
    __slots__ = ("id", "name", "down", "runs", "prepared", "step", "error")
    ID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    DOWN_FIELD_NUMBER: _ClassVar[int]
    RUNS_FIELD_NUMBER: _ClassVar[int]
    PREPARED_FIELD_NUMBER: _ClassVar[int]
    STEP_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    id: str
    name: str
    down: bool
    runs: int
    prepared: int
    step: str
    error: str
    def __init__(self, id: _Optional[str] = ..., name: _Optional[str] = ..., down: bool = ..., runs: _Optional[int] = ..., prepared: _Optional[int] = ..., step: _Optional[str] = ..., error: _Optional[str] = ...) -> None: ...

class FetchBundleRequest(_message.Message):
    __slots__ = ("bundle",)
    BUNDLE_FIELD_NUMBER: _ClassVar[int]
    bundle: str
    def __init__(self, bundle: _Optional[str] = ...) -> None: ...

class FetchBundleResponse(_message.Message):
    __slots__ = ("data",)
    DATA_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    def __init__(self, data: _Optional[bytes] = ...) -> None: ...
