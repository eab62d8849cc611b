"""Converts the parts of a result that fit their hint but would be sent as another type."""

from __future__ import annotations

import copy
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import msgspec

from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.scalars import Scalar
from snakepit._tools.hints.unions import OneOf
from snakepit._tools.results import forms, sources
from snakepit._tools.results.containers import items_of
from snakepit._tools.results.declared import Declared, is_unset
from snakepit._tools.results.fitting import as_hinted_scalar, fits_by_dtype
from snakepit._values.frames import frame_of

if TYPE_CHECKING:
    from snakepit._tools.hints import Node
    from snakepit._tools.results.fitting import Fitting


def conformed(node: Node, value: Any, fitting: Fitting) -> Any:
    """Gives the value, or a copy with the hint's types. fitting has checked it against node."""
    match node:
        case OneOf() if sources.is_gap(value) and forms.takes_gap(node):
            return None
        case OneOf():
            return conformed(fitting.nearest(node, value)[1], value, fitting)
        case Validated() if node.serializes and fitting.is_dumped:
            return value
        case Validated() if not node.is_annotated:
            return fitting.rows.get((node.kind, id(value)), (value, value))[1]
        case Declared():
            return _record(node, value, fitting)
        case Sequence() | FixedTuple():
            return _items(node, value, fitting)
        case Map() if isinstance(value, Mapping):
            keys, items = node.parts()
            made = {
                conformed(keys, key, fitting): conformed(items, item, fitting)
                for key, item in value.items()
            }
            return value if _same(made, value) and _same(made.values(), value.values()) else made
        case Scalar():
            return as_hinted_scalar(node, value)
        case _:
            inner = next(iter(node.alternatives()), None)  # of an alias, or of an Annotated hint
            return value if inner is None else conformed(inner, value, fitting)


def _items(node: Sequence | FixedTuple, value: Any, fitting: Fitting) -> Any:
    stays = fitting.keeps_frames and type(value).__name__ == "DataFrame" and frame_of(value)
    if stays or fits_by_dtype(node, value) or not hasattr(value, "__len__"):
        return value
    items = list(items_of(value, node.name))
    parts = ((node.part_at(i), item) for i, item in enumerate(items))
    made = [item if part is None else conformed(part, item, fitting) for part, item in parts]
    if _same(made, items) and not fitting.is_sent_as_map(value):
        return value
    return type(value)(made) if type(value) in (tuple, set, frozenset) else made


def _record(node: Declared, value: Any, fitting: Fitting) -> Any:
    if type(value) in (list, tuple) and len(value) == len(node.fields):
        pairs = zip(node.fields, value, strict=True)
        return type(value)(conformed(f.node, item, fitting) for f, item in pairs)
    is_map = isinstance(value, Mapping)
    changed = {}
    for f in node.fields:
        name = f.key if is_map and f.key in value else f.name
        item = value.get(name, msgspec.UNSET) if is_map else getattr(value, name, msgspec.UNSET)
        made = item if is_unset(item) else conformed(f.node, item, fitting)
        if made is not item:
            changed[name] = made
    if not changed or not (is_map or node.holds(value)):
        return value
    if is_map:
        return {**value, **changed}
    if isinstance(value, tuple):
        return value._replace(**changed)  # type: ignore[attr-defined]
    twin = copy.copy(value)
    is_struct = isinstance(twin, msgspec.Struct)
    for name, made in changed.items():
        (msgspec.structs.force_setattr if is_struct else object.__setattr__)(twin, name, made)
    return twin


def _same(made: Any, given: Any) -> bool:
    return all(a is b for a, b in zip(made, given, strict=False))
