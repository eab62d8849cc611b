from google.protobuf import descriptor_pb2 as _descriptor_pb2
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor
POLICY_FIELD_NUMBER: _ClassVar[int]
policy: _descriptor.FieldDescriptor

class OperationPolicy(_message.Message):
    __slots__ = ("role", "audit", "repeat", "answerer", "for_callers", "tool_work", "subscription", "route")
    class Role(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = ()
        ROLE_UNSPECIFIED: _ClassVar[OperationPolicy.Role]
        ROLE_ANY: _ClassVar[OperationPolicy.Role]
        ROLE_READ: _ClassVar[OperationPolicy.Role]
        ROLE_CALL: _ClassVar[OperationPolicy.Role]
        ROLE_OPERATE: _ClassVar[OperationPolicy.Role]
        ROLE_ADMIN: _ClassVar[OperationPolicy.Role]
    ROLE_UNSPECIFIED: OperationPolicy.Role
    ROLE_ANY: OperationPolicy.Role
    ROLE_READ: OperationPolicy.Role
    ROLE_CALL: OperationPolicy.Role
    ROLE_OPERATE: OperationPolicy.Role
    ROLE_ADMIN: OperationPolicy.Role
    class Audit(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = ()
        AUDIT_UNSPECIFIED: _ClassVar[OperationPolicy.Audit]
        AUDIT_NEVER: _ClassVar[OperationPolicy.Audit]
        AUDIT_ALWAYS: _ClassVar[OperationPolicy.Audit]
        AUDIT_BY_OPERATOR: _ClassVar[OperationPolicy.Audit]
    AUDIT_UNSPECIFIED: OperationPolicy.Audit
    AUDIT_NEVER: OperationPolicy.Audit
    AUDIT_ALWAYS: OperationPolicy.Audit
    AUDIT_BY_OPERATOR: OperationPolicy.Audit
    class Repeat(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = ()
        REPEAT_UNSPECIFIED: _ClassVar[OperationPolicy.Repeat]
        REPEAT_ALWAYS: _ClassVar[OperationPolicy.Repeat]
        REPEAT_UNLESS_RUN: _ClassVar[OperationPolicy.Repeat]
        REPEAT_UNLESS_SENT: _ClassVar[OperationPolicy.Repeat]
    REPEAT_UNSPECIFIED: OperationPolicy.Repeat
    REPEAT_ALWAYS: OperationPolicy.Repeat
    REPEAT_UNLESS_RUN: OperationPolicy.Repeat
    REPEAT_UNLESS_SENT: OperationPolicy.Repeat
    class Answerer(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
        __slots__ = ()
        ANSWERER_UNSPECIFIED: _ClassVar[OperationPolicy.Answerer]
        ANSWERER_NAMED_NODE: _ClassVar[OperationPolicy.Answerer]
        ANSWERER_ANY_NODE: _ClassVar[OperationPolicy.Answerer]
    ANSWERER_UNSPECIFIED: OperationPolicy.Answerer
    ANSWERER_NAMED_NODE: OperationPolicy.Answerer
    ANSWERER_ANY_NODE: OperationPolicy.Answerer
    ROLE_FIELD_NUMBER: _ClassVar[int]
    AUDIT_FIELD_NUMBER: _ClassVar[int]
    REPEAT_FIELD_NUMBER: _ClassVar[int]
    ANSWERER_FIELD_NUMBER: _ClassVar[int]
    FOR_CALLERS_FIELD_NUMBER: _ClassVar[int]
    TOOL_WORK_FIELD_NUMBER: _ClassVar[int]
    SUBSCRIPTION_FIELD_NUMBER: _ClassVar[int]
    ROUTE_FIELD_NUMBER: _ClassVar[int]
    role: OperationPolicy.Role
    audit: OperationPolicy.Audit
    repeat: OperationPolicy.Repeat
    answerer: OperationPolicy.Answerer
    for_callers: bool
    tool_work: bool
    subscription: bool
    route: str
    def __init__(self, role: _Optional[_Union[OperationPolicy.Role, str]] = ..., audit: _Optional[_Union[OperationPolicy.Audit, str]] = ..., repeat: _Optional[_Union[OperationPolicy.Repeat, str]] = ..., answerer: _Optional[_Union[OperationPolicy.Answerer, str]] = ..., for_callers: bool = ..., tool_work: bool = ..., subscription: bool = ..., route: _Optional[str] = ...) -> None: ...
