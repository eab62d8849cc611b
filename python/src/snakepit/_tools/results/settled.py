"""The results that their hint leaves as they are, which can be told from their type alone."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.arrays import NumpyArray
from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.containers import Map, Sequence
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.node import options_of
from snakepit._tools.hints.scalars import Anything, Scalar
from snakepit._tools.hints.tensors import Tensor
from snakepit._tools.hints.unions import OneOf
from snakepit._tools.results.compiler import fitting
from snakepit._values.codes import MAX_LISTED
from snakepit._values.exact import SCALARS

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._tools.hints import Node

_OF_DTYPE: Final = {"b": bool, "i": int, "u": int, "f": float, "U": str}


def exact_types(node: Node) -> frozenset[type]:
    """Gives the types without parts of which each value fits a hint."""
    match node:
        case Anything():
            return frozenset(SCALARS)
        case Scalar():
            return frozenset({node.hint})
        case OneOf() if not node.is_in_order and not any(
            map(_has_code, options_of(node, _has_code))
        ):
            return frozenset().union(*map(exact_types, node.options))
        case Constrained() if not node.rules:
            return exact_types(node.base)
        case _:
            return frozenset()


def open_types(node: Node) -> frozenset[type]:
    """Gives the containers that fit a hint whatever they hold."""
    if isinstance(node, Anything):
        return frozenset({dict, list})
    is_open = isinstance(node, Map) and all(isinstance(part, Anything) for part in node.parts())
    return frozenset({dict} if is_open else ())


def _has_code(option: Node) -> bool:
    """Reports whether an option may take another's value, and then mask or change it."""
    return isinstance(option, Validated) and option.is_annotated


def test_of(node: Node) -> Callable[[Any, bool], bool]:
    """Makes the test of a value, which also learns whether that may be read as JSON.

    For an array's hint it raises Misfit as the compiled hint would, without the core's import.
    """
    if isinstance(node, Anything):
        return lambda _value, _for_json: True
    if isinstance(node, NumpyArray | Tensor):
        return lambda value, _for_json: fitting(node, value) is value
    if dict in open_types(node):
        return lambda value, _for_json: type(value) is dict
    return lambda value, for_json: _fits_by_dtype(node, value, for_json)


def _fits_by_dtype(node: Node, value: Any, for_json: bool) -> bool:
    """Tells without a list of its items that an array fits a hint of nested lists."""
    if type(value).__name__ != "ndarray" or not value.ndim:
        return False
    if for_json and value.size > MAX_LISTED:  # its JSON would be a map
        return False
    for _ in range(value.ndim):
        if isinstance(node, Anything):
            break
        if type(node) is not Sequence or node.make is not list:
            return False
        node = node.item
    kind = _OF_DTYPE.get(value.dtype.kind)
    return kind is not None and kind in exact_types(node)
