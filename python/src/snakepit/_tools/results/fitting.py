"""Whether a result fits a hint, and how well."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime as dt
import sys
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, Final, get_args, get_origin

from snakepit import _values, errors
from snakepit._tools.hints import Misfit, Node
from snakepit._tools.hints.arrays import NumpyArray
from snakepit._tools.hints.choices import Choice
from snakepit._tools.hints.configured import Configured
from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.containers import FixedTuple, Map, Sequence
from snakepit._tools.hints.coreschema import is_root_model
from snakepit._tools.hints.instancefields import replaces_check
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.node import got
from snakepit._tools.hints.reader import Alias
from snakepit._tools.hints.scalars import Anything, Scalar
from snakepit._tools.hints.shapes import check_shape
from snakepit._tools.hints.tensors import Tensor
from snakepit._tools.hints.unions import OneOf
from snakepit._tools.results import coerced, forms, inputs, masks, sources, unfiltered
from snakepit._tools.results.containers import is_query, is_row, is_series, items_of
from snakepit._tools.results.declared import Declared, is_unset
from snakepit._tools.results.forms import as_hinted_key, as_hinted_scalar
from snakepit._tools.results.traits import VALIDATORS
from snakepit._values.codes import MAX_LISTED
from snakepit._values.contents import has_lists
from snakepit._values.exact import EXACT
from snakepit._values.frames import frame_of

_SUBCLASS: Final = 1
_OTHER_CLASS: Final = 2
_NARROWER: Final[dict[Any, type]] = {int: bool, dt.date: dt.datetime}
"""Subclasses whose JSON isn't that of their base."""
_SENT_AS_THEY_ARE: Final = frozenset({*EXACT, list, dict, tuple, set, frozenset})
_OF_DTYPE: Final = {"b": bool, "i": int, "u": int, "f": float, "U": str}


def exact_types(node: Node) -> frozenset[type]:
    """Gives the types of which each value fits a hint, so that only its type needs a look."""
    match node:
        case Scalar():
            return frozenset({float, int} if node.hint is float else {node.hint})
        case Choice() if isinstance(node.hint, type):
            return frozenset({node.hint})
        case OneOf():
            return frozenset().union(*map(exact_types, node.options))
        case Constrained() if not node.has_rules:
            return exact_types(node.base)
        case _:
            return frozenset()


def is_set(node: Node) -> bool:
    """Reports whether a hint allows each item only once."""
    return (get_origin(node.hint) or node.hint) in (set, frozenset)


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

    needs_conversion = False
    """A part that fits would be sent as another type than its hint's."""

    def __init__(
        self,
        *,
        is_check: bool = False,
        is_dumped: bool = False,
        has_tables: bool = False,
        aliases: bool = False,
    ) -> None:
        self.aliases = aliases
        """The knob result_aliases."""
        self.keeps_frames = has_tables and not is_dumped
        """The caller gets a data frame's rows without a conversion here."""
        self.rows: dict[tuple[Any, int], tuple[object, Any]] = {}
        """Each value in a model's place that needs another form, and that form, by model and id."""
        self.is_dumped = is_dumped
        """A Dumper gets the result next, and validates what stands for a model."""
        self._is_check = is_check  # else it chooses an option, which may take a number as it is
        # By union and value, which is kept so that its id stays its own. Without this the time for
        # nested unions would double with each level.
        self._chosen: dict[tuple[int, int], tuple[object, tuple[int, Node] | Misfit]] = {}

    def distance(self, node: Node, value: Any) -> int:
        """Gives 0 for a value of the very type, and more for each other class and dropped field.

        Raises:
            Misfit: the value doesn't fit.
        """
        if type(node) is Scalar and type(value) is node.hint:
            return 0
        try:
            return self._distance(node, value)
        except Misfit:
            has_other_form = type(value) not in _SENT_AS_THEY_ARE
            if self._is_check and has_other_form and not isinstance(node, Declared | Validated):
                # A Path is sent as a text, a tensor as an array, and a dataclass as a map.
                with contextlib.suppress(Misfit):
                    return self._distance(node, _as_sent(value))
            raise

    def note_rows(self, rows: list[Any], made: list[Any], kind: Any) -> None:
        """Takes note of the dicts for a model whose validation has converted or added a value."""
        for row, form in coerced.of_rows(rows, made, kind, aliases=self.aliases):
            self.rows[kind, id(row)] = row, form
            self.needs_conversion = True

    def needs_list(self, value: Any) -> bool:
        """Reports whether a value that has items wouldn't reach the caller as a list."""
        if type(value) in (list, tuple):
            return False
        if type(value).__name__ == "DataFrame":
            return not self.keeps_frames
        if is_series(value) or is_row(value):
            return True
        return self.is_dumped and (isinstance(value, tuple) or is_large(value) or is_query(value))

    def takes_one_value(self, node: Map, value: Any) -> bool:
        """Reports a multi-value dict, which travels with lists, for a hint of single values."""
        _, items = node.parts()
        return self.is_dumped and has_lists(value) and bool(exact_types(items))

    def _distance(self, node: Node, value: Any) -> int:
        match node:
            case OneOf() if self._is_check and sources.is_gap(value) and forms.takes_gap(node):
                self.needs_conversion = True
                return 0
            case OneOf():
                return self.nearest(node, value)[0]
            case Alias():
                return self.distance(node.target, value)
            case Constrained():
                distance = self.distance(node.base, value)
                is_converted = distance and self._is_check and isinstance(node.base, Scalar)
                node.verify(as_hinted_scalar(node.base, value) if is_converted else value)
                return distance
            case Validated():
                return self._validated(node, value)
            case Declared():
                return self._record(node, value)
            case Sequence() | FixedTuple():
                return self._items(node, value)
            case Map():
                return self._entries(node, value)
            case Scalar() if self._is_check and as_hinted_scalar(node, value) is not value:
                self.needs_conversion = True
                return _OTHER_CLASS
            case Scalar() if self._is_check and {node.hint, type(value)} & {Decimal, complex}:
                return _number(node, value)
            case _:
                array = node.array if isinstance(node, Tensor) else node
                if self._is_check and isinstance(array, NumpyArray):
                    check_shape(array.sizes, value)
                    if _has_kind_of_dtype(array, value):
                        return 0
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
        deepest = general = got(node.name, value)
        for option in node.options:
            try:
                distance = self.distance(option, value)
            except Misfit as e:
                # An option of the value's own kind knows what is wrong with it, such as its length.
                says_more = deepest is general and e.what != got(option.name, value).what
                is_own_kind = option.name == ("object" if isinstance(value, Mapping) else "array")
                is_own_kind &= isinstance(value, Mapping | list | tuple)
                is_nearer = says_more and (is_own_kind or bool(e.path))
                deepest = e if e.depth > deepest.depth or is_nearer else deepest
                continue
            if not distance or node.is_in_order:
                return distance, option
            fitting.append((distance, option))
        return min(fitting, key=lambda pair: pair[0]) if fitting else deepest

    def _validated(self, node: Validated, value: Any) -> int:
        for base in node.alternatives() if node.is_annotated else ():
            distance = self.distance(base, value)
            if sources.has_no_fields(value) and not _has_code(node):
                node.convert(value, {})  # for its constraints
            return distance
        if node.holds(value):
            return 0 if type(value) is node.kind else _SUBCLASS
        if not hasattr(node.kind, "__pydantic_validator__") and not isinstance(node, Configured):
            return _simple(node, value)
        is_input = hasattr(node.kind, "__pydantic_validator__") or dataclasses.is_dataclass(
            node.kind
        )
        if self.is_dumped and is_input and not sources.has_no_fields(value):
            return _OTHER_CLASS
        if self._is_check and is_input and isinstance(value, Mapping):
            self.note_rows([value], [inputs.instance_of(value, [node.kind])], node.kind)
            return _OTHER_CLASS
        is_noted = self._is_check and is_input
        given = sources.with_none_for_gaps(value, node.kind) if is_noted else value
        try:
            made, dropped = sources.validated(given, node.kind)
        except sys.modules["pydantic"].ValidationError as e:
            raise sources.misfit_in(given, node.kind, e) from None
        if is_noted and not self.is_dumped:
            form = coerced.of_value(value, made, aliases=self.aliases)
            self.rows[node.kind, id(value)] = value, form
            self.needs_conversion |= form is not value
        return _OTHER_CLASS + dropped

    def _record(self, node: Declared, value: Any) -> int:
        source = source_for(node, value)
        distance = source.undeclared
        if node.holds(value):
            distance += 0 if type(value) is node.kind else _SUBCLASS
        elif not node.is_typed_dict or not isinstance(value, Mapping):
            distance += _OTHER_CLASS
        if self._is_check and not self.is_dumped and not node.holds(value):
            lacks_default = not node.defaults.keys() <= source.given.keys()
            self.needs_conversion |= lacks_default or not isinstance(value, Mapping)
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
        is_converted = self._is_check and self.needs_list(value)
        self.needs_conversion |= is_converted
        return self._each_item(node, value) + (_OTHER_CLASS if is_converted else 0)

    def _each_item(self, node: Sequence | FixedTuple, value: Any) -> int:
        if self._is_check and (fits_by_dtype(node, value) or fits_by_columns(node, value)):
            return 0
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
        keys, items = node.parts()
        if (
            self._is_check
            and _is_open(node)
            and not isinstance(value, Mapping)
            and _has_names(value)
        ):
            return 0
        if self._is_check and is_row(value) and hasattr(value, "keys"):
            value = map_of_row(value)
            self.needs_conversion = True
        if not isinstance(value, Mapping):
            raise got(node.name, value)
        self.needs_conversion |= self.takes_one_value(node, value)
        distance = 0
        for key, item in value.items():
            sent = as_hinted_key(keys, key, value) if self._is_check else key
            if sent is not key:
                self.needs_conversion = True
                distance += _OTHER_CLASS
            try:
                distance += self.distance(keys, sent) + self.distance(items, item)
            except Misfit as e:
                raise e.in_map(key) from None
        return distance


def map_of_row(row: Any) -> dict[Any, Any]:
    """Gives the columns of a sqlite3.Row, or of its like.

    Raises:
        Misfit: two columns have one name.
    """
    found = dict(row)
    if len(found) < len(row):
        raise Misfit("Expected `object`, got a row in which two columns have one name")
    return found


def _has_code(node: Validated) -> bool:
    """Reports whether an Annotated hint has a validator, which is written for arguments."""
    parts = get_args(node.hint)[1:]
    return (
        node.reads_text
        or replaces_check(parts)
        or any(type(p).__name__ in VALIDATORS for p in parts)
    )


def _as_sent(value: Any) -> Any:
    """Gives what a caller in Python would get for a value; the value if it can't be sent."""
    try:
        return _values.decode(_values.encode(value, strict=True))
    except (errors.InvalidResultError, _values.DecodeError):
        return value


def _number(node: Scalar, value: Any) -> int:
    """Checks a Decimal or a complex, or a value for those hints that has no exact conversion."""
    number = forms.as_number(node, value) if type(value) is Decimal else value
    if not isinstance(number, node.hint):
        raise got(node.name, value)
    return 0


def _has_kind_of_dtype(node: NumpyArray, value: Any) -> bool:
    """Tells without a cast that an array fits: a float has no exact size in a hint either."""
    if type(value).__name__ != "ndarray" or node.dtype is None:
        return False
    are_floats = value.dtype.kind == node.dtype.kind == "f"
    return are_floats or bool(sys.modules["numpy"].can_cast(value.dtype, node.dtype))


def is_large(value: Any) -> bool:
    """Reports whether a value is an array of numbers whose JSON would be a map."""
    is_array = type(value).__name__ == "ndarray"
    return is_array and value.size > MAX_LISTED and value.dtype.kind in "biuf"


def fits_by_dtype(node: Node, value: Any) -> bool:
    """Tells without a list of its items that an array fits a hint of nested lists."""
    if type(value).__name__ != "ndarray" or not value.ndim:
        return False
    for _ in range(value.ndim):
        if isinstance(node, Anything):
            return True
        if type(node) is not Sequence or is_set(node):
            return False
        node = node.item
    return isinstance(node, Anything) or _OF_DTYPE.get(value.dtype.kind) in exact_types(node)


def fits_by_columns(node: Node, value: Any) -> bool:
    """Tells without a list of its rows that a data frame fits a hint of a list of rows."""
    if type(node) is not Sequence or type(value).__name__ != "DataFrame" or frame_of(value) is None:
        return False
    if isinstance(node.item, Anything) or _is_open(node.item):
        return True
    fields = node.item.fields if isinstance(node.item, Declared) else []
    if not fields or not {f.key for f in fields} <= set(value.columns):
        return False
    columns = ((f.node, value[f.key]) for f in fields)
    return all(
        hasattr(column, "to_list") and exact_types(part).issuperset(map(type, column.to_list()))
        for part, column in columns
    )


def _is_open(node: Node) -> bool:
    """Reports whether a hint is that of a map with any names and any values."""
    if not isinstance(node, Map):
        return False
    keys, items = node.parts()
    return isinstance(items, Anything) and (isinstance(keys, Anything) or keys.hint is str)


def _has_names(value: Any) -> bool:
    """Reports whether a value is sent as a map of its fields or its columns."""
    kind = type(value)
    is_record = unfiltered.is_record(kind) and not is_root_model(kind)
    return is_record or (kind.__name__ == "DataFrame" and frame_of(value) is not None)


def _repeats_in_set(node: Node, items: list[Any]) -> bool:
    if not is_set(node):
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
