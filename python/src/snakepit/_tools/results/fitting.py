"""Whether a result fits a hint, and how well."""

from __future__ import annotations

import dataclasses
import datetime as dt
import sys
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, Final, get_origin

from snakepit._tools.hints import Misfit, Node
from snakepit._tools.hints.arrays import NumpyArray
from snakepit._tools.hints.configured import Configured
from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.models import Validated, misfit_of
from snakepit._tools.hints.node import got
from snakepit._tools.hints.reader import Alias
from snakepit._tools.hints.scalars import Scalar
from snakepit._tools.hints.shapes import check_shape
from snakepit._tools.hints.tensors import Tensor
from snakepit._tools.hints.unions import OneOf
from snakepit._tools.results import masks, sources
from snakepit._tools.results.containers import items_of
from snakepit._tools.results.declared import Declared, is_unset

_SUBCLASS: Final = 1
_OTHER_CLASS: Final = 2
_NARROWER: Final[dict[Any, type]] = {int: bool, dt.date: dt.datetime}
"""Subclasses whose JSON isn't that of their base."""


def source_for(node: Declared, value: Any) -> sources.Source:
    """Reads the fields of a value that stands for a class. They are given by their names."""
    names = [f.name for f in node.fields]
    if node.holds(value):
        given = {n: getattr(value, n) for n in names if hasattr(value, n)}
        return sources.Source(masks.masked_fields(value, given), 0)
    is_row = type(value) is tuple or (
        type(value) is list and all(map(sources.has_no_fields, value))
    )
    if issubclass(node.kind, tuple) and is_row and len(value) == len(names):
        return sources.Source(dict(zip(names, value, strict=True)), 0)
    renamed = {node.key_of(f, aliases=True): f.name for f in node.fields}
    renamed = {alias: name for alias, name in renamed.items() if alias not in names}
    renamed |= {f.key: f.name for f in node.fields}
    source = sources.source_of(value, {*names, *renamed, *node.tag})
    given = {renamed.get(key, key): item for key, item in source.given.items()}
    return dataclasses.replace(source, given=given)


class Fitting:
    """Compares one result with hints. It changes nothing."""

    def __init__(self, *, is_check: bool = False) -> None:
        self._is_check = is_check  # else it chooses an option, which may take a number as it is
        # By union and value, which is kept so that its id stays its own. Without this the time for
        # nested unions would double with each level.
        self._chosen: dict[tuple[int, int], tuple[object, tuple[int, Node] | Misfit]] = {}

    def distance(self, node: Node, value: Any) -> int:
        """Gives 0 for a value of the very type, and more for each other class and dropped field.

        Raises:
            Misfit: the value doesn't fit.
        """
        match node:
            case OneOf():
                return self.nearest(node, value)[0]
            case Alias():
                return self.distance(node.target, value)
            case Constrained():
                distance = self.distance(node.base, value)
                node.verify(value)
                return distance
            case Validated():
                return self._validated(node, value)
            case Declared():
                return self._record(node, value)
            case Sequence() | FixedTuple():
                return self._items(node, value)
            case Map():
                return self._entries(node, value)
            case Scalar() if (
                self._is_check and node.hint is Decimal and not isinstance(value, Decimal)
            ):
                raise got(node.name, value)  # a number would be sent where the schema has a text
            case _:
                array = node.array if isinstance(node, Tensor) else node
                if self._is_check and isinstance(array, NumpyArray):
                    check_shape(array.sizes, value)
                return _simple(node, value)

    def nearest(self, node: OneOf, value: Any) -> tuple[int, Node]:
        """Gives the least distance among the options of a union, and the first option with it.

        Raises:
            Misfit: the value fits none.
        """
        known = id(node), id(value)
        if known not in self._chosen:
            self._chosen[known] = value, self._compare(node, value)
        found = self._chosen[known][1]
        if isinstance(found, Misfit):
            raise found.copy()
        return found

    def _compare(self, node: OneOf, value: Any) -> tuple[int, Node] | Misfit:
        fitting: list[tuple[int, Node]] = []
        deepest = got(node.name, value)
        for option in node.options:
            try:
                distance = self.distance(option, value)
            except Misfit as e:
                deepest = e if e.depth > deepest.depth else deepest
                continue
            if not distance or node.is_in_order:
                return distance, option
            fitting.append((distance, option))
        return min(fitting, key=lambda pair: pair[0]) if fitting else deepest

    def _validated(self, node: Validated, value: Any) -> int:
        for base in node.alternatives() if node.is_annotated else ():
            distance = self.distance(base, value)
            if not node.reads_text and sources.has_no_fields(value):
                node.convert(value, {})  # for its constraints
            return distance
        if node.holds(value):
            return 0 if type(value) is node.kind else _SUBCLASS
        if not hasattr(node.kind, "__pydantic_validator__") and not isinstance(node, Configured):
            return _simple(node, value)
        try:
            return _OTHER_CLASS + sources.validated(value, node.kind)[1]
        except sys.modules["pydantic"].ValidationError as e:
            raise misfit_of(e, value) from None

    def _record(self, node: Declared, value: Any) -> int:
        source = source_for(node, value)
        distance = source.undeclared
        if node.holds(value):
            distance += 0 if type(value) is node.kind else _SUBCLASS
        elif not node.is_typed_dict or not isinstance(value, Mapping):
            distance += _OTHER_CLASS
        for key, tag in node.tag.items():
            if source.given.get(key, tag) != tag:
                msg = f"Expected {tag!r}"
                raise Misfit(msg).in_field(key)
        for f in node.fields:
            try:
                if f.name in source.given and not is_unset(source.given[f.name]):
                    distance += self.distance(f.node, source.given[f.name])
                elif f.required:
                    msg = f"Object missing required field `{f.key}`"
                    raise Misfit(msg)  # noqa: TRY301  it gets its path as the others do
            except Misfit as e:
                raise e.in_field(f.key) from None
        return distance

    def _items(self, node: Sequence | FixedTuple, value: Any) -> int:
        items = list(items_of(value, node.name))
        if self._is_check and _repeats_in_set(node, items):
            raise Misfit("Expected a set, got an item twice")
        if isinstance(node, Sequence):
            if isinstance(node.item, Scalar) and set(map(type, items)) <= {node.item.hint}:
                return 0
            parts = [node.item] * len(items)
        else:
            parts = list(node.parts())
            if len(parts) != len(items):
                msg = f"Expected `array` of length {len(parts)}, got {len(items)}"
                raise Misfit(msg)
        distance = 0
        for i, (part, item) in enumerate(zip(parts, items, strict=True)):
            try:
                distance += self.distance(part, item)
            except Misfit as e:
                raise e.in_item(i) from None
        return distance

    def _entries(self, node: Map, value: Any) -> int:
        if not isinstance(value, Mapping):
            raise got(node.name, value)
        keys, items = node.parts()
        distance = 0
        for key, item in value.items():
            try:
                distance += self.distance(keys, key) + self.distance(items, item)
            except Misfit as e:
                raise e.in_map(key) from None
        return distance


def _repeats_in_set(node: Node, items: list[Any]) -> bool:
    if (get_origin(node.hint) or node.hint) not in (set, frozenset):
        return False
    plain = [item for item in items if type(item) in (int, float, str)]
    return len(set(plain)) < len(plain)


def _simple(node: Node, value: Any) -> int:
    """Checks a value against a hint that has no fields inside."""
    if node.holds(value):
        return 0
    if isinstance(node, Scalar):
        if isinstance(value, _NARROWER.get(node.hint, ())):
            raise got(node.name, value)
        if isinstance(value, node.hint):
            return 0
        if isinstance(value, str):  # an argument may be the text of a time, but a result is sent
            raise got(node.name, value)
    node.convert(value, {})
    return 0
