"""The types of hints that have no other hints inside."""

from __future__ import annotations

import datetime as dt
import decimal
import enum
import os
import uuid
from typing import TYPE_CHECKING, Any, Final, TypeAlias, get_args

from snakepit._tools.hints import (
    arrays,
    choices,
    classes,
    containers,
    frames,
    images,
    media,
    scalars,
    sparse,
    tensors,
)
from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.records import own_docstring

if TYPE_CHECKING:
    from snakepit._tools.hints import Node

Type: TypeAlias = dict[str, Any]

ANY: Final[Type] = {"kind": "any"}
_SCALARS: Final[dict[Any, str]] = {
    type(None): "none",
    bool: "bool",
    int: "int",
    float: "float",
    complex: "complex",
    str: "str",
    bytes: "bytes",
    bytearray: "bytes",
    dt.datetime: "datetime",
    dt.date: "date",
    dt.time: "time",
    dt.timedelta: "timedelta",
    decimal.Decimal: "decimal",
    uuid.UUID: "uuid",
}
_OF_NUMPY: Final = {"U": "str", "S": "bytes", "M": "datetime", "m": "timedelta", "O": "any"}
_TEXT_MODULES: Final = ("ipaddress", "fractions", "zoneinfo", "re")
_INTS: Final[Type] = {"kind": "list", "of": [{"kind": "int"}]}
_FIXED: Final[dict[type, Type]] = {
    containers.Range: _INTS,
    media.MemoryFile: {"kind": "bytes"},
    sparse.Sparse: {
        "kind": "struct",
        "name": "SparseMatrix",
        "doc": "Coords has the entries' indexes for each dimension, and Data their values.",
        "fields": [
            {"key": "shape", "type": _INTS},
            {"key": "coords", "type": {"kind": "list", "of": [_INTS]}},
            {"key": "data", "type": {"kind": "array"}},
        ],
    },
}
_INT64: Final = range(-(2**63), 2**63)


def leaf(node: Node, *, output: bool) -> Type:
    """Gives the type of a hint without parts; any type if nothing is known of its values."""
    match node:
        case scalars.Scalar() if node.hint is not memoryview:
            return {"kind": _SCALARS[node.hint]}
        case choices.Choice() | choices.Flags():
            return _choice(node.hint)
        case arrays.NumpyScalar():
            return _element(node.dtype)
        case arrays.NumpyArray():
            return _array(node)
        case tensors.Tensor():
            return _array(node.array)
        case _:
            return _FIXED.get(type(node)) or {"kind": _kind_of_class(node, output=output)}


def row_of(node: Node) -> Type:
    """Gives the type of one call's result, for a batch that returns an array."""
    while isinstance(node, Constrained):
        node = node.base
    whole = leaf(node, output=True)
    if isinstance(node, sparse.Sparse):
        return whole
    if whole["kind"] != "array" or "of" not in whole:
        return ANY
    element: Type = whole["of"][0]
    if "sizes" in whole:
        whole["sizes"] = whole["sizes"][1:]
    return element if whole["rank"] == 1 else whole | {"rank": max(whole["rank"] - 1, 0)}


def _kind_of_class(node: Node, *, output: bool) -> str:
    if isinstance(node, images.Image):
        return "pixels" if output else "image"
    if isinstance(node, containers.PlainArray) or node.hint is memoryview:
        return "array" if output else "any"
    if isinstance(node, frames.Frame):  # an argument may also be rows or columns
        kind = "table" if output else "frame"
        return "any" if node.name == "polars.Series" else kind
    if node.name in ("pyarrow.lib.Table", "pyarrow.lib.RecordBatch"):
        return "arrow"
    return "any"


def travels_as_text(node: classes.Made) -> bool:
    """Reports whether the class is one whose instances are encoded as their text."""
    module = node.kind.__module__.partition(".")[0]
    return module in _TEXT_MODULES or issubclass(node.kind, os.PathLike)


def _element(dtype: Any) -> Type:
    return ANY if dtype is None else {"kind": _OF_NUMPY.get(dtype.kind, dtype.name)}


def _array(node: arrays.NumpyArray) -> Type:
    if arrays.is_array_like(node.hint):
        return ANY
    fixed: Type = {"sizes": node.sizes} if any(node.sizes or ()) else {}
    if node.dtype is None:
        return {"kind": "array"} | fixed
    if node.rank == 0:
        return _element(node.dtype)
    return {"kind": "array", "of": [_element(node.dtype)], "rank": node.rank or 0} | fixed


def _choice(hint: Any) -> Type:
    if isinstance(hint, enum.EnumType):
        members: dict[str, Any] = dict(hint.__members__)
        named = [(name, member.value) for name, member in members.items()]
        found = enum_of(named, name=hint.__name__, doc=own_docstring(hint))
        return found | {"flags": True} if issubclass(hint, enum.Flag) else found
    values = [v.value if isinstance(v, enum.Enum) else v for v in get_args(hint)]
    kinds = dict.fromkeys(type(v) for v in values if v is not None) or [object]
    options = [enum_of([(str(v), v) for v in values if type(v) is kind]) for kind in kinds]
    if None in values:
        options.append({"kind": "none"})
    return {"kind": "union", "of": options} if len(options) > 1 else options[0]


def enum_of(members: list[tuple[str, Any]], **about: str) -> Type:
    """Gives the type for some named values. It's an enum if all are texts, ints or floats."""
    kinds = {_SCALARS.get(type(value), "any") for _, value in members}
    kind = kinds.pop() if len(kinds) == 1 else "any"
    if kind == "int" and any(value not in _INT64 for _, value in members):
        return ANY
    if kind not in ("str", "int", "float"):
        return {"kind": kind}
    listed = [{"name": name, "value": str(value)} for name, value in members]
    return {"kind": "enum", "of": [{"kind": kind}], "members": listed, **about}
