"""Lists, tuples, sets and maps of all kinds."""

from __future__ import annotations

import array
import collections
import collections.abc
import contextlib
import functools
import itertools
from typing import TYPE_CHECKING, Any, Final, NoReturn, get_args

import msgspec
from typing_extensions import override

from snakepit._tools.hints.choices import Choice
from snakepit._tools.hints.node import (
    NOTHING,
    Definitions,
    Leaf,
    Misfit,
    Node,
    Schema,
    Spent,
    got,
    misfit_of,
)
from snakepit._tools.hints.scalars import Scalar, key_from_json
from snakepit._values.libraries import imported

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

_ARRAYS: Final = (list, tuple, set, frozenset)

SEQUENCES: Final[dict[Any, Callable[[list[Any]], Any]]] = {
    list: list,
    collections.abc.Sequence: list,
    collections.abc.MutableSequence: list,
    collections.abc.Collection: list,
    tuple: tuple,
    set: set,
    collections.abc.Set: set,
    collections.abc.MutableSet: set,
    frozenset: frozenset,
    collections.deque: collections.deque,
}
"""Types with items of one kind, and what they're made by."""

LOOSE: Final[tuple[Any, ...]] = (
    collections.abc.Iterable,
    collections.abc.Container,
    collections.abc.Reversible,
)
"""Types that any container is an instance of. It stays what it is, and its items are checked."""

MAPS: Final[dict[Any, Any]] = {
    dict: dict,
    collections.abc.Mapping: dict,
    collections.abc.MutableMapping: dict,
    collections.OrderedDict: collections.OrderedDict,
    collections.defaultdict: collections.defaultdict,
    collections.Counter: collections.Counter,
    collections.ChainMap: collections.ChainMap,
}


def listed(value: Any) -> Any:
    """Gives the items of what travels like a list; None for anything else."""
    if isinstance(value, (*_ARRAYS, collections.deque, range)):
        return value
    np = imported("numpy")
    if isinstance(value, array.array) or (np is not None and isinstance(value, np.ndarray)):
        items = value.tolist()
        return items if type(items) is list else None
    return None


def is_omission(marker: object) -> bool:
    """Recognizes the marker of pydantic's OnErrorOmit[T], on which the item's container acts."""
    return getattr(marker, "__name__", "") == "_OnErrorOmit"


def _omits_misfits(items: Iterable[Any]) -> bool:
    return any(is_omission(m) for item in items for m in getattr(item, "__metadata__", ()))


class Sequence(Node):
    """A type with items of one kind."""

    name = "array"
    sample = ()

    def __init__(self, hint: Any, kind: Any, item: Node) -> None:
        self.hint = hint
        self.kind = kind
        self.make = SEQUENCES.get(kind)
        self.item = item
        self.omits_misfits = _omits_misfits(get_args(hint)[:1])

    @override
    def parts(self) -> Iterable[Node]:
        return (self.item,)

    @override
    def part_at(self, key: object) -> Node | None:
        return self.item

    @override
    def impossible(self, seen: set[int]) -> Node | None:
        """Finds nothing: a caller can always send an empty one."""
        return None

    def listed(self, value: Any) -> Any:
        """Gives the items of a value that is no list.

        Raises:
            Misfit: it has none.
        """
        items = listed(value)
        return self.refuse(value) if items is None else list(items)

    def refuse(self, value: Any) -> NoReturn:
        """Raises the Misfit for a value without items."""
        raise got(self.name, value)

    def made_of(self, items: list[Any]) -> Any:
        """Makes the hint's container.

        Raises:
            Misfit: a set would have a list.
        """
        try:
            return (self.make or list)(items)
        except TypeError as e:
            raise Misfit(str(e)) from None

    @override
    def schema(self, defs: Definitions) -> Schema:
        items = self.item.schema(defs)
        schema: Schema = {"type": "array", "items": items} if items else {"type": "array"}
        if self.make in (set, frozenset) and not (defs.output and self._may_repeat()):
            schema["uniqueItems"] = True
        return schema

    def _may_repeat(self) -> bool:
        """Reports whether different items may look the same in JSON, as two NaNs do."""
        return not isinstance(self.item, Scalar) or self.item.hint not in (int, str, bool)


class FixedTuple(Node):
    """A tuple with a hint for each item."""

    name = "array"
    sample = ()

    def __init__(self, hint: Any, items: list[Node]) -> None:
        self.hint = hint
        self.fixed = bool(items)
        self.items = items

    @override
    def parts(self) -> Iterable[Node]:
        return self.items

    @override
    def part_at(self, key: object) -> Node | None:
        return self.items[key] if isinstance(key, int) and 0 <= key < len(self.items) else None

    def listed(self, value: Any) -> Any:
        """Gives the items of a value.

        Raises:
            Misfit: it has none, or too few or too many.
        """
        items = listed(value)
        if items is None or isinstance(items, set | frozenset):
            raise got(self.name, value)
        if len(items) != len(self.items):
            msg = f"Expected `array` of length {len(self.items)}, got {len(items)}"
            raise Misfit(msg)
        return list(items)

    @override
    def schema(self, defs: Definitions) -> Schema:
        count = len(self.items)
        schema: Schema = {"type": "array", "minItems": count, "maxItems": count}
        if count:
            schema |= {"prefixItems": [i.schema(defs) for i in self.items], "items": False}
        return schema


class Map(Node):
    """A type with keys of one kind and values of one kind."""

    name = "object"
    is_map = True
    sample = ()

    def __init__(self, hint: Any, kind: Any, key: Node, value: Node) -> None:
        self.hint = hint
        self.key = key
        self.value = value
        self.omits_misfits = _omits_misfits(get_args(hint)[1:])
        self.make: Any = MAPS[kind]
        if kind is collections.defaultdict:
            self.make = functools.partial(kind, _factory(value))

    @override
    def parts(self) -> Iterable[Node]:
        return (self.key, self.value)

    @override
    def part_at(self, key: object) -> Node | None:
        return self.value

    @override
    def impossible(self, seen: set[int]) -> Node | None:
        """Finds nothing: a caller can always send an empty one."""
        return None

    def entries(self, value: Any) -> Any:
        """Gives a map as it is.

        Raises:
            Misfit: the value is none.
        """
        if not isinstance(value, collections.abc.Mapping):
            raise got(self.name, value)
        return value

    def key_of_text(self, key: Any) -> Any:
        """Gives the value whose JSON text is a key.

        Raises:
            Misfit: there is none.
        """
        plain = key_from_json(key) if type(key) is str else NOTHING
        if plain is NOTHING:
            raise got(self.key.name, key)
        return plain

    @override
    def schema(self, defs: Definitions) -> Schema:
        schema: Schema = {"type": "object"}
        if not _is_scalar(self.key):
            return schema  # keys that are no scalars travel as {"$map": [[key, value], …]}
        keys = self.key.schema(defs)
        if keys.pop("type", None) == "string" and keys:
            schema["propertyNames"] = keys
        if values := self.value.schema(defs):
            schema["additionalProperties"] = values
        return schema


def _is_scalar(key: Node) -> bool:
    """Reports whether keys have a text in JSON."""
    if isinstance(key, Choice):
        return not any(type(v) in (list, dict) for v in key.values)
    return isinstance(key, Scalar) and key.hint is not complex


def _factory(value: Node) -> Callable[[], Any] | None:
    """Finds what a defaultdict makes for a missing key, from the hint of its values."""
    kind = getattr(value.hint, "__origin__", value.hint)
    return kind if kind in (int, float, str, bool, list, dict, set, tuple) else None


class Range(Leaf):
    """``range``, which travels as the list of its numbers."""

    hint = range
    name = "range"

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if isinstance(value, range):
            return value
        try:
            items = msgspec.convert(value, list[int])
        except msgspec.ValidationError as e:
            raise misfit_of(e) from None
        step = items[1] - items[0] if len(items) > 1 else 1
        if any(b - a != step for a, b in itertools.pairwise(items)) or not step:
            raise Misfit("Expected numbers at equal distances")
        return range(items[0], items[-1] + step, step) if items else range(0)

    @override
    def schema(self, defs: Definitions) -> Schema:
        return {"type": "array", "items": {"type": "integer"}}


class PlainArray(Leaf):
    """``array.array``, which travels with its type code; a list gets one that holds it."""

    hint = array.array
    name = "array"

    @override
    def convert(self, value: Any, spent: Spent) -> Any:
        if isinstance(value, array.array):
            return value
        for code, kind in (("q", int), ("d", float)):
            with contextlib.suppress(msgspec.ValidationError, OverflowError):
                return array.array(code, msgspec.convert(value, list[kind]))  # type: ignore[valid-type]
        raise Misfit("Expected `array` of numbers")

    @override
    def schema(self, defs: Definitions) -> Schema:
        return {"type": "array"}
