"""Whether the check of a value can fill a field by a factory, such as the time or a new id."""

from __future__ import annotations

import dataclasses
from typing import Any, Final

import msgspec

from snakepit._tools.hints.coreschema import inside
from snakepit._tools.hints.models import Validated, core_schema_of
from snakepit._tools.hints.node import Node, reachable
from snakepit._tools.hints.records import Record

_CONSTANT: Final = (None, dataclasses.MISSING, msgspec.NODEFAULT, list, dict, set, tuple, frozenset)


def has_factory(root: Node) -> bool:
    """Reports whether a hint has a field whose default may differ from call to call."""
    for node in reachable(root, through_validators=True):
        if isinstance(node, Record) and any(f not in _CONSTANT for f in _factories_of(node)):
            return True
        if isinstance(node, Validated) and not node.is_annotated and _in_schema_of(node.hint):
            return True
    return False


def _factories_of(record: Record) -> list[Any]:
    kind = record.kind
    found: list[Any] = [f.declaration.factory for f in record.fields if f.declaration is not None]
    if dataclasses.is_dataclass(kind):
        found += [f.default_factory for f in dataclasses.fields(kind)]
    elif issubclass(kind, msgspec.Struct):
        found += [f.default_factory for f in msgspec.structs.fields(kind)]
    attributes = getattr(kind, "__attrs_attrs__", ())
    return found + [getattr(a.default, "factory", None) for a in attributes]


def _in_schema_of(hint: Any) -> bool:
    try:
        whole = core_schema_of(hint)
    except Exception:  # noqa: BLE001  a name in the model's hints isn't defined yet
        return True
    for schema in inside(whole):
        private = getattr(schema.get("cls"), "__private_attributes__", {}).values()
        factories = (schema.get("default_factory"), *(p.default_factory for p in private))
        if any(factory not in _CONSTANT for factory in factories):
            return True
    return False
