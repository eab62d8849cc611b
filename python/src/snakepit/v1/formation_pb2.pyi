from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class FormingNode(_message.Message):
    __slots__ = ("id", "name", "named", "address", "expect", "member", "cluster", "has_registry", "certified", "signs", "pledge")
    ID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    NAMED_FIELD_NUMBER: _ClassVar[int]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    EXPECT_FIELD_NUMBER: _ClassVar[int]
    MEMBER_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_FIELD_NUMBER: _ClassVar[int]
    HAS_REGISTRY_FIELD_NUMBER: _ClassVar[int]
    CERTIFIED_FIELD_NUMBER: _ClassVar[int]
    SIGNS_FIELD_NUMBER: _ClassVar[int]
    PLEDGE_FIELD_NUMBER: _ClassVar[int]
    id: str
    name: str
    named: bool
    address: str
    expect: int
    member: bool
    cluster: str
    has_registry: bool
    certified: bool
    signs: bool
    pledge: FoundingPledge
    def __init__(self, id: _Optional[str] = ..., name: _Optional[str] = ..., named: bool = ..., address: _Optional[str] = ..., expect: _Optional[int] = ..., member: bool = ..., cluster: _Optional[str] = ..., has_registry: bool = ..., certified: bool = ..., signs: bool = ..., pledge: _Optional[_Union[FoundingPledge, _Mapping]] = ...) -> None: ...

class FoundingPledge(_message.Message):
    __slots__ = ("id", "name", "address", "ballot")
    ID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    BALLOT_FIELD_NUMBER: _ClassVar[int]
    id: str
    name: str
    address: str
    ballot: str
    def __init__(self, id: _Optional[str] = ..., name: _Optional[str] = ..., address: _Optional[str] = ..., ballot: _Optional[str] = ...) -> None: ...

class GreetRequest(_message.Message):
    __slots__ = ("proof", "address")
    PROOF_FIELD_NUMBER: _ClassVar[int]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    proof: bytes
    address: str
    def __init__(self, proof: _Optional[bytes] = ..., address: _Optional[str] = ...) -> None: ...

class GreetResponse(_message.Message):
    __slots__ = ("proof", "node", "addresses")
    PROOF_FIELD_NUMBER: _ClassVar[int]
    NODE_FIELD_NUMBER: _ClassVar[int]
    ADDRESSES_FIELD_NUMBER: _ClassVar[int]
    proof: bytes
    node: FormingNode
    addresses: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, proof: _Optional[bytes] = ..., node: _Optional[_Union[FormingNode, _Mapping]] = ..., addresses: _Optional[_Iterable[str]] = ...) -> None: ...

class AdmitRequest(_message.Message):
    __slots__ = ("proof", "node")
    PROOF_FIELD_NUMBER: _ClassVar[int]
    NODE_FIELD_NUMBER: _ClassVar[int]
    proof: bytes
    node: FormingNode
    def __init__(self, proof: _Optional[bytes] = ..., node: _Optional[_Union[FormingNode, _Mapping]] = ...) -> None: ...

class AdmitResponse(_message.Message):
    __slots__ = ("proof", "token", "authority", "authority_key")
    PROOF_FIELD_NUMBER: _ClassVar[int]
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    AUTHORITY_FIELD_NUMBER: _ClassVar[int]
    AUTHORITY_KEY_FIELD_NUMBER: _ClassVar[int]
    proof: bytes
    token: str
    authority: bytes
    authority_key: bytes
    def __init__(self, proof: _Optional[bytes] = ..., token: _Optional[str] = ..., authority: _Optional[bytes] = ..., authority_key: _Optional[bytes] = ...) -> None: ...
