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
from snakepit._tools.results import coerced, forms, sources
from snakepit._tools.results.containers import is_row, items_of
from snakepit._tools.results.declared import Declared, is_unset
from snakepit._tools.results.fitting import (
    exact_types,
    fits_by_columns,
    fits_by_dtype,
    map_of_row,
    source_for,
)
from snakepit._tools.results.forms import as_hinted_key, as_hinted_scalar
from snakepit._values.frames import frame_of

if TYPE_CHECKING:
    from snakepit._tools.hints import Node
    from snakepit._tools.results.fitting import Fitting


def conformed(node: Node, value: Any, fitting: Fitting) -> Any:
    """Gives the value, or a copy with the hint's types. fitting has checked it against node."""
    match node:
        case Scalar():
            return value if type(value) is node.hint else as_hinted_scalar(node, value)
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
        case Map():
            return _entries(node, value, fitting)
        case _:
            inner = next(iter(node.alternatives()), None)  # of an alias, or of an Annotated hint
            return value if inner is None else conformed(inner, value, fitting)


def _entries(node: Map, value: Any, fitting: Fitting) -> Any:
    if is_row(value) and hasattr(value, "keys"):
        value = map_of_row(value)
    if not isinstance(value, Mapping):
        return value
    if fitting.takes_one_value(node, value):
        value = dict(value.items())
    keys, items = node.parts()
    made = {
        conformed(keys, as_hinted_key(keys, key, value), fitting): conformed(items, item, fitting)
        for key, item in value.items()
    }
    return value if _same(made, value) and _same(made.values(), value.values()) else made


def _items(node: Sequence | FixedTuple, value: Any, fitting: Fitting) -> Any:
    needs_list = fitting.needs_list(value)
    if fits_by_dtype(node, value):
        return value.tolist() if needs_list else value
    stays = fitting.keeps_frames and type(value).__name__ == "DataFrame" and frame_of(value)
    if stays or not (needs_list or hasattr(value, "__len__")):
        return value
    items = list(items_of(value, node.name))
    if _have_their_types(node, items) or fits_by_columns(node, value):
        return items if needs_list else value
    parts = ((node.part_at(i), item) for i, item in enumerate(items))
    made = [item if part is None else conformed(part, item, fitting) for part, item in parts]
    if _same(made, items) and not needs_list:
        return value
    return type(value)(made) if type(value) in (tuple, set, frozenset) else made


def _have_their_types(node: Sequence | FixedTuple, items: list[Any]) -> bool:
    return type(node) is Sequence and exact_types(node.item).issuperset(map(type, items))


def _record(node: Declared, value: Any, fitting: Fitting) -> Any:
    if type(value) in (list, tuple) and len(value) == len(node.fields):
        pairs = zip(node.fields, value, strict=True)
        return type(value)(conformed(f.node, item, fitting) for f, item in pairs)
    is_map = isinstance(value, Mapping)
    if not (is_map or node.holds(value) or sources.has_no_fields(value)):
        return _other_object(node, value, fitting)
    changed = {}
    for f in node.fields:
        name = f.key if is_map and f.key in value else f.name
        item = value.get(name, msgspec.UNSET) if is_map else getattr(value, name, msgspec.UNSET)
        made = item if is_unset(item) else conformed(f.node, item, fitting)
        if (
            is_unset(item)
            and is_map
            and not fitting.is_dumped
            and node.key_of(f, aliases=True) not in value
        ):
            name, made = node.key_of(f, aliases=fitting.aliases), node.value_of(f, {})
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


def _other_object(node: Declared, value: Any, fitting: Fitting) -> Any:
    """Gives a map with the declared fields, and with the others if the object could travel."""
    row = None if fitting.is_dumped else coerced.as_sent(value)
    given = source_for(node, value).given
    fields = {f.key: given[f.name] for f in node.fields if f.name in given}
    made = _record(node, fields, fitting)
    if fitting.is_dumped:  # Shaping reads the object itself, and names its dropped fields
        return value if made is fields else made
    return {**node.tag, **(row if isinstance(row, Mapping) else {}), **made}


def _same(made: Any, given: Any) -> bool:
    return all(a is b for a, b in zip(made, given, strict=False))
