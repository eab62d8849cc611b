"""Settles the usual result at a glance: one flat list, map or record, or one array."""

from __future__ import annotations

import operator
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeAlias

from snakepit._tools.hints.arrays import NumpyArray
from snakepit._tools.hints.containers import Map, Sequence
from snakepit._tools.hints.frames import Frame
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.scalars import Anything
from snakepit._tools.hints.unions import OneOf
from snakepit._tools.results.declared import Declared
from snakepit._tools.results.fitting import exact_types, fits_by_dtype, is_large, is_set
from snakepit._values.exact import SCALARS

if TYPE_CHECKING:
    from snakepit._tools.hints import Node

Glance: TypeAlias = Callable[[Any], bool | None]
"""Gives True if a value fits and is plain, False if it only fits, and None if it can't tell."""


def fitting_classes(node: Node) -> frozenset[type]:
    """Gives the classes of which each instance fits a hint."""
    is_model = isinstance(node, Validated) and hasattr(node.kind, "__pydantic_validator__")
    is_any_array = isinstance(node, NumpyArray) and not node.casts and node.sizes is None
    is_bare = isinstance(node, Sequence | Map | Frame)
    if isinstance(node, OneOf):
        return frozenset().union(*map(fitting_classes, node.options))
    if isinstance(node.hint, type) and (is_model or is_any_array or is_bare):
        return frozenset({node.hint})
    return exact_types(node)


def plain_types(node: Node) -> frozenset[type]:
    """Gives the types that fit a hint, and that msgspec encodes as they are."""
    return SCALARS if isinstance(node, Anything) else exact_types(node) & SCALARS


def glance_of(node: Node) -> Glance:
    """Makes the quick test of a hint."""
    match node:
        case Map():
            return _of_map(*map(plain_types, node.parts()))
        case Sequence() if not is_set(node):
            return _of_list(node, plain_types(node.item))
        case Declared() if node.is_typed_dict and not node.aliases:
            return _of_dict({f.key: plain_types(f.node) for f in node.fields})
        case Declared() if len(node.fields) > 1 and not node.is_typed_dict:
            return _of_instance(node)
        case NumpyArray() if node.sizes is None:
            return lambda value: False if node.holds(value) else None
        case OneOf() if len(options := [o for o in node.options if o.name != "null"]) == 1:
            return glance_of(options[0])
        case _:
            return lambda _: None


def _of_map(keys: frozenset[type], items: frozenset[type]) -> Glance:
    def glance(value: Any) -> bool | None:
        is_flat = type(value) is dict and items.issuperset(map(type, value.values()))
        return (is_flat and keys.issuperset(map(type, value))) or None

    return glance


def _of_list(node: Node, items: frozenset[type]) -> Glance:
    def glance(value: Any) -> bool | None:
        if type(value) is list:
            return items.issuperset(map(type, value)) or None
        return False if fits_by_dtype(node, value) and not is_large(value) else None

    return glance


def _of_dict(types: dict[str, frozenset[type]]) -> Glance:
    def glance(value: Any) -> bool | None:
        if type(value) is not dict or len(value) != len(types):
            return None
        for key, item in value.items():
            if type(item) not in types.get(key, ()):
                return None
        return True

    return glance


def _of_instance(node: Declared) -> Glance:
    read = operator.attrgetter(*(f.name for f in node.fields))
    types = [plain_types(f.node) | fitting_classes(f.node) for f in node.fields]

    def glance(value: Any) -> bool | None:
        try:
            items = read(value) if type(value) is node.kind else None
        except AttributeError:  # a field without a value
            return None
        if items is None or not all(map(operator.contains, types, map(type, items))):
            return None
        return False

    return glance
