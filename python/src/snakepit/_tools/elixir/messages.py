"""Protobuf messages with the names, fields and numbers of the Elixir project's.

They are in a protobuf package of their own, so a program can also load its own generated copy of
``snakepit_bridge_pb2``, as SnakeBridge does.
"""

from __future__ import annotations

from typing import Any, Final

from google.protobuf import any_pb2, descriptor_pool, message_factory, timestamp_pb2
from google.protobuf.descriptor_pb2 import (
    DescriptorProto,
    FieldDescriptorProto,
    FileDescriptorProto,
)

_PACKAGE: Final = "snakepit.elixir"
_SCALARS: Final = {
    "bool": FieldDescriptorProto.TYPE_BOOL,
    "bytes": FieldDescriptorProto.TYPE_BYTES,
    "int32": FieldDescriptorProto.TYPE_INT32,
    "int64": FieldDescriptorProto.TYPE_INT64,
    "string": FieldDescriptorProto.TYPE_STRING,
}
_WELL_KNOWN: Final = {"Any": any_pb2, "Timestamp": timestamp_pb2}

_TOOL: Final = (
    "name description parameters:[ParameterSpec] metadata:{string} supports_streaming:bool"
)
_CALL: Final = "session_id tool_name parameters:{Any} metadata:{string}"
_RESULT: Final = (
    "success:bool result:Any error_message metadata:{string} execution_time_ms:int64"
    " binary_result:bytes"
)

# Fields are numbered from 1. A field without a type is a string, [T] is a list, and {T} is a map
# whose keys are strings.
_FIELDS: Final = {
    "CleanupSessionRequest": "session_id force:bool",
    "CleanupSessionResponse": "success:bool resources_cleaned:int32",
    "ExecuteElixirToolRequest": _CALL,
    "ExecuteElixirToolResponse": _RESULT,
    "ExecuteToolRequest": _CALL + " stream:bool binary_parameters:{bytes}",
    "ExecuteToolResponse": _RESULT,
    "GetExposedElixirToolsRequest": "session_id",
    "GetExposedElixirToolsResponse": "tools:[ToolSpec]",
    "GetSessionRequest": "session_id",
    "GetSessionResponse": "session_id metadata:{string} created_at:Timestamp tool_count:int32",
    "HeartbeatRequest": "session_id client_time:Timestamp",
    "HeartbeatResponse": "server_time:Timestamp session_valid:bool",
    "InitializeSessionRequest": "session_id metadata:{string} config:SessionConfig",
    "InitializeSessionResponse": "success:bool error_message available_tools:{ToolSpec}",
    "ParameterSpec": "name type description required:bool default_value:Any validation_json",
    "PingRequest": "message",
    "PingResponse": "message server_time:Timestamp",
    "RegisterToolsRequest": "session_id tools:[ToolRegistration] worker_id",
    "RegisterToolsResponse": "success:bool tool_ids:{string} error_message",
    "SessionConfig": "enable_caching:bool cache_ttl_seconds:int32 enable_telemetry:bool",
    "ToolChunk": "chunk_id data:bytes is_final:bool metadata:{string}",
    "ToolRegistration": _TOOL,
    "ToolSpec": _TOOL,
}


def _describe_file() -> FileDescriptorProto:
    file = FileDescriptorProto(name="snakepit/elixir.proto", package=_PACKAGE, syntax="proto3")
    file.dependency.extend(module.DESCRIPTOR.name for module in _WELL_KNOWN.values())
    for name, fields in _FIELDS.items():
        message = file.message_type.add(name=name)
        for field in fields.split():
            field_name, _, kind = field.partition(":")
            _add_field(message, field_name, kind or "string")
    return file


def _add_field(message: DescriptorProto, name: str, kind: str) -> None:
    field = message.field.add(name=name, number=len(message.field) + 1)
    field.label = field.LABEL_REPEATED if kind[0] in "[{" else field.LABEL_OPTIONAL
    element = kind.strip("[]{}")
    if kind.startswith("{"):
        entry = message.nested_type.add(name=name.title().replace("_", "") + "Entry")
        entry.options.map_entry = True
        _add_field(entry, "key", "string")
        _add_field(entry, "value", element)
        element = f"{message.name}.{entry.name}"
    if element in _SCALARS:
        field.type = _SCALARS[element]
        return
    field.type = field.TYPE_MESSAGE
    field.type_name = f".{'google.protobuf' if element in _WELL_KNOWN else _PACKAGE}.{element}"


# Only the default pool's messages take an any_pb2.Any as the value of a field.
DESCRIPTOR: Final = descriptor_pool.Default().AddSerializedFile(
    _describe_file().SerializeToString()
)

CLASSES: Final[dict[str, Any]] = {
    name: message_factory.GetMessageClass(DESCRIPTOR.message_types_by_name[name])
    for name in _FIELDS
}
"""The class of each message, by its name."""
