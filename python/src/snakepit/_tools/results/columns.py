"""Checks a result against its hint column by column, so that no step in Python is made per value.

All values that stand for one part of the hint, such as one field of all rows, are a column. Where
a column has only the hint's exact types, their set settles it. Any other value goes to Fitting. If
the whole result has only exact types that msgspec encodes as they are, the encoder needs no look
of its own.
"""

from __future__ import annotations

import contextlib
import functools
import operator
from collections.abc import Callable, Collection
from itertools import chain, repeat
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec

from snakepit._tools.hints import NOT_NATIVE, Misfit, Node
from snakepit._tools.hints.choices import Choice
from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.coreschema import is_root_model
from snakepit._tools.hints.models import Validated, config_of
from snakepit._tools.hints.scalars import Anything
from snakepit._tools.hints.unions import OneOf
from snakepit._tools.results import inputs
from snakepit._tools.results.declared import Declared
from snakepit._tools.results.fitting import Fitting, exact_types, is_set
from snakepit._tools.results.flat import plain_types
from snakepit._tools.results.traits import traits_of
from snakepit._values.build import is_plain
from snakepit._values.exact import SCALARS

if TYPE_CHECKING:
    from collections.abc import Iterable

Test: TypeAlias = Callable[[Collection[Any], Fitting], bool]
"""Takes a column, and tells whether it's plain: of exact types, with just the declared keys.

It raises Misfit if a value doesn't fit, with a path that may be incomplete.
"""

_ONLY_DICTS: Final = frozenset({dict})
_ONLY_LISTS: Final = frozenset({list})
_LISTS: Final = frozenset({list, tuple})
# A model with other options may refuse a dict although each field has its exact type.
_LAX_OPTIONS: Final = frozenset({"from_attributes", "frozen", "title", "arbitrary_types_allowed"})
_flat: Final = chain.from_iterable


def test_of(root: Node) -> Test:
    """Makes the test of a hint."""
    return _test(root, ())


def _test(node: Node, around: tuple[Node, ...]) -> Test:
    if node in around:  # a value may contain itself, and its columns would double with each level
        return functools.partial(_each, node)
    around = (*around, node)
    match node:
        case Anything():
            return _anything(len(around) - 2)
        case Sequence() if not is_set(node):
            return _sequence(node, _Part(node.item, around))
        case FixedTuple():
            return _tuple(node, [_Part(part, around) for part in node.parts()])
        case Map():
            return _map(node, *(_Part(part, around) for part in node.parts()))
        case Declared() if not node.tag:
            return _Records(node, [(f.key, f.required, f.node) for f in node.fields], around).test
        case Validated() if hasattr(node.kind, "model_fields"):
            return _model(node, around)
        case OneOf():
            return _union(node, around)
        case Constrained() if exact_types(node.base):
            return _bounded(node)
        case _:
            return _leaf(node)


class _Part:
    """A part of a container's hint."""

    def __init__(self, node: Node, around: tuple[Node, ...]) -> None:
        self.test = _test(node, around)
        self.plain_types = plain_types(node)
        """A column of these is plain, so it needn't be made."""


def _each(node: Node, values: Iterable[Any], fitting: Fitting) -> bool:
    for value in values:
        fitting.distance(node, value)
    return False


def _anything(depth: int) -> Test:
    return lambda values, _: is_plain(values if type(values) is list else list(values), depth)


def _leaf(node: Node) -> Test:
    exact = exact_types(node)

    def test(values: Collection[Any], fitting: Fitting) -> bool:
        kinds = set(map(type, values))
        if kinds <= exact:
            return kinds <= SCALARS
        if isinstance(node, Choice) and kinds in ({str}, {int}):
            _each(node, set(values), fitting)
            return True
        return _each(node, (value for value in values if type(value) not in exact), fitting)

    return test


def _bounded(node: Constrained) -> Test:
    exact, native = exact_types(node.base) & SCALARS, node.native()
    many = None if native is NOT_NATIVE else list.__class_getitem__(native)

    def test(values: Collection[Any], fitting: Fitting) -> bool:
        if many is not None and exact.issuperset(map(type, values)):
            with contextlib.suppress(msgspec.ValidationError, TypeError, UnicodeEncodeError):
                msgspec.convert(list(values), many)
                return True
        return _each(node, values, fitting)

    return test


def _union(node: OneOf, around: tuple[Node, ...]) -> Test:
    exact = exact_types(node)
    others = [option for option in node.options if not exact_types(option)]
    if len(others) != 1:
        return _leaf(node)
    of_other = _test(others[0], around)

    def test(values: Collection[Any], fitting: Fitting) -> bool:
        kinds = set(map(type, values))
        rest = values if kinds.isdisjoint(exact) else [v for v in values if type(v) not in exact]
        try:
            return of_other(rest, fitting) and kinds & exact <= SCALARS
        except Misfit:  # a value may convert to another option
            return _each(node, rest, fitting)

    return test


def _sequence(node: Sequence, item: _Part) -> Test:
    def test(values: Collection[Any], fitting: Fitting) -> bool:
        are_lists = _ONLY_LISTS.issuperset(map(type, values))
        if not are_lists and not _LISTS.issuperset(map(type, values)):
            return _each(node, values, fitting)
        items = next(iter(values)) if len(values) == 1 else list(_flat(values))
        is_exact = item.plain_types.issuperset(map(type, items)) or item.test(items, fitting)
        return is_exact and are_lists

    return test


def _tuple(node: FixedTuple, parts: list[_Part]) -> Test:
    def test(values: Collection[Any], fitting: Fitting) -> bool:
        if not _LISTS.issuperset(map(type, values)) or set(map(len, values)) != {len(parts)}:
            return _each(node, values, fitting)
        for place, part in enumerate(parts):
            part.test(list(map(operator.itemgetter(place), values)), fitting)
        return False

    return test


def _map(node: Map, key: _Part, item: _Part) -> Test:
    def test(values: Collection[Any], fitting: Fitting) -> bool:
        if not _ONLY_DICTS.issuperset(map(type, values)):
            return _each(node, values, fitting)
        has_plain_keys = key.plain_types.issuperset(map(type, _flat(values)))
        if not has_plain_keys:
            key.test(list(_flat(values)), fitting)
        if item.plain_types.issuperset(map(type, _flat(map(dict.values, values)))):
            return has_plain_keys
        return item.test(list(_flat(map(dict.values, values))), fitting) and has_plain_keys

    return test


class _Records:
    """Tests dicts for a class with fields, and instances of just that class."""

    def __init__(
        self, node: Declared | Validated, fields: list[tuple[str, bool, Node]], around: Any
    ) -> None:
        """Takes each field's key, whether it's required, and its hint."""
        self._node = node
        self._fields = [
            (key, operator.itemgetter(key), is_required, _Part(part, around))
            for key, is_required, part in fields
        ]
        own = node.fields if isinstance(node, Declared) else ()
        self._filled = node.defaults if isinstance(node, Declared) else {}
        self._attributes = [operator.attrgetter(f.name) for f in own]
        has_aliases = isinstance(node, Declared) and bool(node.aliases)
        self._has_other_names = has_aliases or any(f.name != f.key for f in own)

    def test(self, values: Collection[Any], fitting: Fitting) -> bool:
        kinds = set(map(type, values))
        try:
            if kinds <= _ONLY_DICTS and not self._has_other_names:
                return self._dicts(values, fitting)
            if kinds == {self._node.kind} and self._attributes:
                return self._instances(values, fitting)
        except (KeyError, AttributeError, Misfit):
            pass  # Fitting knows more forms, such as a field that is unset
        return _each(self._node, values, fitting)

    def _dicts(self, rows: Collection[dict[Any, Any]], fitting: Fitting) -> bool:
        are_plain, count = True, 0
        for key, read, is_required, part in self._fields:
            having = rows if is_required else [row for row in rows if key in row]
            count += len(having)
            if len(having) < len(rows) and key in self._filled and not fitting.is_dumped:
                return _each(self._node, rows, fitting)  # a row gets the field's default
            if not part.plain_types.issuperset(map(type, map(read, having))):
                are_plain = part.test(list(map(read, having)), fitting) and are_plain
        return are_plain and count == sum(map(len, rows))

    def _instances(self, rows: Collection[Any], fitting: Fitting) -> bool:
        for read, (_, _, _, part) in zip(self._attributes, self._fields, strict=True):
            if not part.plain_types.issuperset(map(type, map(read, rows))):
                part.test(list(map(read, rows)), fitting)
        return False


def _model(node: Validated, around: tuple[Node, ...]) -> Test:
    """An instance fits. A dict must pass the model's validation."""
    fields = _plain_fields(node)
    optional = [name for name, is_required, _ in fields or () if not is_required]
    of_dicts = None if fields is None else _Records(node, fields, around).test

    def test(values: Collection[Any], fitting: Fitting) -> bool:
        kinds = set(map(type, values))
        if kinds <= {node.kind} or (kinds == _ONLY_DICTS and fitting.is_dumped):
            return False
        if kinds != _ONLY_DICTS:
            return _each(node, values, fitting)
        if of_dicts is not None and all(_is_in_all(key, values) for key in optional):
            are_plain = of_dicts(values, fitting)
            if not fitting.needs_conversion:
                return are_plain
        rows = list(values)
        fitting.note_rows(rows, inputs.instances_of(rows, node.kind), node.kind)
        return False

    return test


def _is_in_all(key: str, rows: Iterable[Any]) -> bool:
    return all(map(operator.contains, rows, repeat(key)))


def filler_of(root: Node) -> Callable[[Any], Any]:
    """Makes what gives a list of dicts their class's constant defaults, without a step per row.

    Any other value stays as it is, and gets its defaults by the walk that converts it.
    """
    defaults, count = _constant_defaults(root.item) if type(root) is Sequence else ({}, 0)

    def fill(value: Any) -> Any:
        if not defaults or type(value) is not list or set(map(type, value)) != _ONLY_DICTS:
            return value
        is_whole = min(map(len, value)) >= count
        return value if is_whole else [{**row, **defaults, **row} for row in value]

    return fill


def _constant_defaults(node: Node) -> tuple[dict[str, Any], int]:
    """Gives the defaults that are numbers, texts or None, and the number of all fields."""
    fields: list[tuple[str, bool, Any]] = []
    if isinstance(node, Declared) and not (node.aliases or node.omitted_if):
        fields = [(f.key, f.required, f.default) for f in node.fields if f.name == f.key]
        fields = [field for field in fields if field[1] or field[0] in node.defaults]
    elif isinstance(node, Validated) and tests_only_types(node):
        infos = node.kind.model_fields.items()
        fields = [(name, f.is_required(), f.default) for name, f in infos if not f.exclude]
    if not any(is_required for _, is_required, _ in fields):  # a row may be another thing
        return {}, 0
    defaults = {key: d for key, is_required, d in fields if not is_required and type(d) in SCALARS}
    return {key: d for key, d in defaults.items() if _fits(node.part_at(key), d)}, len(fields)


def _fits(node: Node | None, default: Any) -> bool:
    """Reports false for a default such as that of ``name: str = None``, which a check refuses."""
    if node is None:
        return False
    try:
        test_of(node)((default,), Fitting(is_check=True))
    except Misfit:
        return False
    return True


def tests_only_types(node: Validated) -> bool:
    """Reports whether a hint is a model whose check of a dict runs no code of its author."""
    return hasattr(node.kind, "model_fields") and _plain_fields(node) is not None


def _plain_fields(node: Validated) -> list[tuple[str, bool, Node]] | None:
    """Lists the fields of a model that tests nothing but their exact types; None for another."""
    fields = []
    for name, info, part in node.declarations():
        if part is None or not exact_types(part) or info.metadata or info.validation_alias:
            return None
        fields.append((name, info.is_required(), part))
    if not fields or is_root_model(node.kind):
        return None
    is_lax = config_of(node.kind).keys() <= _LAX_OPTIONS and not traits_of(node.kind).has_code
    return fields if is_lax else None
