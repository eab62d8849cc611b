from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class MemoryAwaitRepairRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class MemoryAwaitRepairResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class MemoryPutRequest(_message.Message):
    __slots__ = ("manifest", "manifest_size", "data", "base")
    MANIFEST_FIELD_NUMBER: _ClassVar[int]
    MANIFEST_SIZE_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    BASE_FIELD_NUMBER: _ClassVar[int]
    manifest: bytes
    manifest_size: int
    data: bytes
    base: bytes
    def __init__(self, manifest: _Optional[bytes] = ..., manifest_size: _Optional[int] = ..., data: _Optional[bytes] = ..., base: _Optional[bytes] = ...) -> None: ...

class MemoryPutResponse(_message.Message):
    __slots__ = ("wanted",)
    WANTED_FIELD_NUMBER: _ClassVar[int]
    wanted: bytes
    def __init__(self, wanted: _Optional[bytes] = ...) -> None: ...

class MemoryPutSmallRequest(_message.Message):
    __slots__ = ("checkpoints",)
    CHECKPOINTS_FIELD_NUMBER: _ClassVar[int]
    checkpoints: _containers.RepeatedCompositeFieldContainer[SmallCheckpoint]
    def __init__(self, checkpoints: _Optional[_Iterable[_Union[SmallCheckpoint, _Mapping]]] = ...) -> None: ...

class SmallCheckpoint(_message.Message):
    __slots__ = ("hash", "manifest", "chunk")
    HASH_FIELD_NUMBER: _ClassVar[int]
    MANIFEST_FIELD_NUMBER: _ClassVar[int]
    CHUNK_FIELD_NUMBER: _ClassVar[int]
    hash: bytes
    manifest: bytes
    chunk: bytes
    def __init__(self, hash: _Optional[bytes] = ..., manifest: _Optional[bytes] = ..., chunk: _Optional[bytes] = ...) -> None: ...

class MemoryPutSmallResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class MemoryReadManifestRequest(_message.Message):
    __slots__ = ("manifest", "offset")
    MANIFEST_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    manifest: bytes
    offset: int
    def __init__(self, manifest: _Optional[bytes] = ..., offset: _Optional[int] = ...) -> None: ...

class MemoryReadManifestResponse(_message.Message):
    __slots__ = ("data",)
    DATA_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    def __init__(self, data: _Optional[bytes] = ...) -> None: ...

class MemoryReadChunkRequest(_message.Message):
    __slots__ = ("chunk", "size")
    CHUNK_FIELD_NUMBER: _ClassVar[int]
    SIZE_FIELD_NUMBER: _ClassVar[int]
    chunk: bytes
    size: int
    def __init__(self, chunk: _Optional[bytes] = ..., size: _Optional[int] = ...) -> None: ...

class MemoryReadChunkResponse(_message.Message):
    __slots__ = ("data",)
    DATA_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    def __init__(self, data: _Optional[bytes] = ...) -> None: ...

class MemoryCheckRequest(_message.Message):
    __slots__ = ("manifest",)
    MANIFEST_FIELD_NUMBER: _ClassVar[int]
    manifest: bytes
    def __init__(self, manifest: _Optional[bytes] = ...) -> None: ...

class MemoryCheckResponse(_message.Message):
    __slots__ = ("complete",)
    COMPLETE_FIELD_NUMBER: _ClassVar[int]
    complete: bool
    def __init__(self, complete: bool = ...) -> None: ...

class MemoryPinRequest(_message.Message):
    __slots__ = ("manifest",)
    MANIFEST_FIELD_NUMBER: _ClassVar[int]
    manifest: bytes
    def __init__(self, manifest: _Optional[bytes] = ...) -> None: ...

class MemoryPinResponse(_message.Message):
    __slots__ = ("refusal",)
    REFUSAL_FIELD_NUMBER: _ClassVar[int]
    refusal: str
    def __init__(self, refusal: _Optional[str] = ...) -> None: ...
